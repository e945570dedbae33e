package logproof.classfile;

/** A changed class exceeds a limit of the format. */
public final class TooLarge extends RuntimeException {
    TooLarge(String what) {
        super(what + " would be too large");
    }
}
