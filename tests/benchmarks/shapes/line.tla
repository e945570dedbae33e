---- MODULE line ----
EXTENDS Naturals
VARIABLE n
Init == n = 0
Next == n # 5000000 /\ n' = n + 1
Holds == n >= 0
====
