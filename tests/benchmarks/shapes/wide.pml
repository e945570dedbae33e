/* As wide.py. */
byte v[1500];
#define UP(i) :: d_step { v[i * 250] != 8 -> v[i * 250]++; assert(v[0] <= 8) }
active proctype everyone() {
	do
	UP(0) UP(1) UP(2) UP(3) UP(4) UP(5)
	od
}
