package logproof.classfile;

import java.io.ByteArrayOutputStream;

/** Writes the big-endian numbers of a class file. */
public final class Bytes extends ByteArrayOutputStream {
    public Bytes u1(int value) {
        write(value);
        return this;
    }

    public Bytes u2(int value) {
        return u1(value >> 8).u1(value);
    }

    public Bytes u4(int value) {
        return u2(value >> 16).u2(value);
    }

    public Bytes add(byte[] bytes) {
        writeBytes(bytes);
        return this;
    }

    public Bytes add(Bytes other) {
        write(other.buf, 0, other.count);
        return this;
    }
}
