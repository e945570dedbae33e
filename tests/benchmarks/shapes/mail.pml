/* As mail.py. A letter is one byte, and the bag is an array that is sorted in descending order, with 0 for no letter. */
byte sent[4], highest[4], net[5];
hidden byte k, letter;
#define NUMBER(m) (m & 3)
#define RECEIVER(m) ((m >> 2) & 3)
#define SENT(i) (NUMBER(net[i]) <= sent[net[i] >> 4])
#define CHECK assert(SENT(0) && SENT(1) && SENT(2) && SENT(3))

inline put(a, b) {
	sent[a]++; letter = a << 4 | b << 2 | sent[a]; k = 3;
	do
	:: k > 0 && net[k - 1] < letter -> net[k] = net[k - 1]; k--
	:: else -> break
	od;
	net[k] = letter; CHECK
}

inline take(i) {
	letter = net[i]; k = i;
	do
	:: k < 4 -> net[k] = net[k + 1]; k++
	:: else -> break
	od;
	CHECK
}

#define SEND(a, b) :: d_step { sent[a] != 2 && net[3] == 0 -> put(a, b) }
#define SENDS(a) SEND(a, 0) SEND(a, 1) SEND(a, 2) SEND(a, 3)
#define KEEP highest[RECEIVER(letter)] = (highest[RECEIVER(letter)] < NUMBER(letter) -> NUMBER(letter) : highest[RECEIVER(letter)])
#define TAKE(i) :: d_step { net[i] != 0 -> take(i); KEEP } :: d_step { net[i] != 0 -> take(i) }
active proctype everyone() {
	do
	SENDS(0) SENDS(1) SENDS(2) SENDS(3)
	TAKE(0) TAKE(1) TAKE(2) TAKE(3)
	od
}
