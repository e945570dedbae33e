package logproof.classfile;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;

/**
 * The constants of a class. New ones are appended, so all indexes stay valid.
 *
 * <p>A text has one character for each byte, which is exact for the names in ASCII that the agent looks for.
 * Source: The Java Virtual Machine Specification, 4.4.
 */
public final class ConstantPool {
    private static final int TEXT = 1, LONG = 5, DOUBLE = 6, CLASS = 7, METHOD = 10, NAME_AND_TYPE = 12, HANDLE = 15;
    private static final int HANDLE_OF_VIRTUAL_METHOD = 5, HANDLE_OF_STATIC_METHOD = 6, HANDLE_OF_INTERFACE_METHOD = 9;
    private static final byte[] UNUSED = {};

    private final List<byte[]> entries = new ArrayList<>(List.of(UNUSED));
    private final Map<String, Integer> added = new HashMap<>();

    ConstantPool(ByteBuffer input) {
        int count = input.getChar();
        while (entries.size() < count) {
            int tag = input.get(input.position());
            byte[] entry = new byte[1 + sizeAfterTag(tag, input)];
            input.get(entry);
            entries.add(entry);
            if (tag == LONG || tag == DOUBLE) {
                entries.add(UNUSED);
            }
        }
    }

    private static int sizeAfterTag(int tag, ByteBuffer input) {
        return switch (tag) {
            case TEXT -> 2 + input.getChar(input.position() + 1);
            case CLASS, 8, 16, 19, 20 -> 2; // also String, MethodType, Module and Package
            case HANDLE -> 3;
            case 3, 4, 9, METHOD, 11, NAME_AND_TYPE, 17, 18 -> 4; // numbers, members and dynamic constants
            case LONG, DOUBLE -> 8;
            default -> throw new IllegalArgumentException("a constant has the unknown tag " + tag);
        };
    }

    private int reference(int index, int position) {
        return ByteBuffer.wrap(entries.get(index)).getChar(position);
    }

    public String text(int index) {
        byte[] entry = entries.get(index);
        return new String(entry, 3, entry.length - 3, ISO_8859_1);
    }

    public String className(int index) {
        return text(reference(index, 1));
    }

    public Member member(int index) {
        int nameAndType = reference(index, 3);
        String owner = className(reference(index, 1));
        return new Member(owner, text(reference(nameAndType, 1)), text(reference(nameAndType, 3)));
    }

    public int addText(String text) {
        return add(new Bytes().u1(TEXT).u2(text.length()).add(text.getBytes(ISO_8859_1)));
    }

    public int addClass(String name) {
        return add(new Bytes().u1(CLASS).u2(addText(name)));
    }

    public int addMethod(Member method) {
        int name = addText(method.name());
        int nameAndType = add(new Bytes().u1(NAME_AND_TYPE).u2(name).u2(addText(method.descriptor())));
        return add(new Bytes().u1(METHOD).u2(addClass(method.owner())).u2(nameAndType));
    }

    private int add(Bytes entry) {
        return added.computeIfAbsent(entry.toString(ISO_8859_1), unused -> {
            entries.add(entry.toByteArray());
            return entries.size() - 1;
        });
    }

    /**
     * Redirects references such as `System::nanoTime` and `Thread::isAlive` to static methods. The function gets a
     * method and whether it is static, and returns null for one that stays.
     */
    public void redirectHandles(BiFunction<Member, Boolean, Member> replacement) {
        for (int index = 1; index < entries.size(); index++) {
            byte[] entry = entries.get(index);
            int kind = entry != UNUSED && entry[0] == HANDLE ? entry[1] : 0;
            boolean isStatic = kind == HANDLE_OF_STATIC_METHOD;
            if (isStatic || kind == HANDLE_OF_VIRTUAL_METHOD || kind == HANDLE_OF_INTERFACE_METHOD) {
                Member other = replacement.apply(member(reference(index, 2)), isStatic);
                if (other != null) {
                    Bytes handle = new Bytes().u1(HANDLE).u1(HANDLE_OF_STATIC_METHOD).u2(addMethod(other));
                    entries.set(index, handle.toByteArray());
                }
            }
        }
    }

    boolean hasGrown() {
        return !added.isEmpty();
    }

    void write(Bytes output) {
        if (entries.size() > Character.MAX_VALUE) {
            throw new TooLarge("the constant pool");
        }
        output.u2(entries.size());
        entries.forEach(output::add);
    }
}
