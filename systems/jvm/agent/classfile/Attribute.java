package logproof.classfile;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/** An attribute as it is stored. Its name is an index in the constant pool. */
record Attribute(int name, byte[] content) {
    static List<Attribute> readAll(ByteBuffer input) {
        List<Attribute> attributes = new ArrayList<>();
        for (int left = input.getChar(); left > 0; left--) {
            int name = input.getChar();
            byte[] content = new byte[input.getInt()];
            input.get(content);
            attributes.add(new Attribute(name, content));
        }
        return attributes;
    }

    static void writeAll(List<Attribute> attributes, Bytes output) {
        output.u2(attributes.size());
        for (Attribute attribute : attributes) {
            output.u2(attribute.name).u4(attribute.content.length).add(attribute.content);
        }
    }
}
