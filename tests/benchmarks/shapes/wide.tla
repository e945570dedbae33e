---- MODULE wide ----
EXTENDS Naturals
VARIABLE v
Init == v = [k \in 1..1500 |-> 0]
Next == \E i \in 0..5 : v[i * 250 + 1] # 8 /\ v' = [v EXCEPT ![i * 250 + 1] = @ + 1]
Holds == v[1] <= 8
====
