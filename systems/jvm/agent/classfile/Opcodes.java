package logproof.classfile;

/** The instructions that the agent reads or writes. Source: The Java Virtual Machine Specification, chapter 6. */
public final class Opcodes {
    public static final int NOP = 0, SIPUSH = 17, LDC_W = 19, ILOAD = 21, ALOAD_0 = 42, DUP = 89, IINC = 132;
    public static final int IFEQ = 153, JSR = 168, INVOKESPECIAL = 183;
    public static final int TABLESWITCH = 170, LOOKUPSWITCH = 171, IRETURN = 172, RETURN = 177;
    public static final int GETSTATIC = 178, PUTSTATIC = 179, PUTFIELD = 181, INVOKEVIRTUAL = 182, INVOKESTATIC = 184;
    public static final int INVOKEINTERFACE = 185, ATHROW = 191, MONITORENTER = 194, MONITOREXIT = 195, WIDE = 196;
    public static final int IFNULL = 198, IFNONNULL = 199, GOTO_W = 200, JSR_W = 201;

    /** The size of each instruction by its opcode, twenty in a row. It is 0 if it depends on the operands. */
    private static final String SIZES =
        "11111111111111112323"
        + "32222211111111111111"
        + "11111111111111222221"
        + "11111111111111111111"
        + "11111111111111111111"
        + "11111111111111111111"
        + "11111111111131111111"
        + "11111111111113333333"
        + "33333333320011111133"
        + "33333553231133110433"
        + "55";

    private Opcodes() {}

    static int fixedSize(int opcode) {
        return SIZES.charAt(opcode) - '0';
    }

    /** What is added to ILOAD or IRETURN for a type, given by its descriptor. */
    public static int variantFor(String type) {
        return switch (type.charAt(0)) {
            case 'J' -> 1;
            case 'F' -> 2;
            case 'D' -> 3;
            case 'L', '[' -> 4;
            case 'V' -> 5;
            default -> 0;
        };
    }

    public static int slotsOf(String type) {
        return type.equals("J") || type.equals("D") ? 2 : 1;
    }
}
