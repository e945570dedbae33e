/* As line.py. */
int n;
active proctype everyone() {
	do
	:: d_step { n != 5000000 -> n++; assert(n >= 0) }
	od
}
