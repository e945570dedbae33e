---- MODULE mail ----
\* No two letters are equal, so the bag is a set.
EXTENDS Naturals, FiniteSets
VARIABLES sent, highest, net
Nodes == 0..3
Init == sent = [n \in Nodes |-> 0] /\ highest = [n \in Nodes |-> 0] /\ net = {}
Send(a, b) == /\ sent[a] # 2 /\ Cardinality(net) < 4
              /\ sent' = [sent EXCEPT ![a] = @ + 1] /\ net' = net \cup {<<a, b, sent[a] + 1>>} /\ UNCHANGED highest
Deliver(m) == /\ net' = net \ {m} /\ UNCHANGED sent
              /\ highest' = [highest EXCEPT ![m[2]] = IF @ < m[3] THEN m[3] ELSE @]
Lose(m) == net' = net \ {m} /\ UNCHANGED <<sent, highest>>
Next == (\E a, b \in Nodes : Send(a, b)) \/ (\E m \in net : Deliver(m) \/ Lose(m))
Holds == \A m \in net : m[3] <= sent[m[1]]
====
