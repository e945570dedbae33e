package logproof.classfile;

import java.util.ArrayList;
import java.util.List;

/** A field or method, with the names of the class file: java/lang/Thread, sleep, (J)V. */
public record Member(String owner, String name, String descriptor) {
    /** The descriptors of a method's parameters. The receiver of an instance method is the first one. */
    public List<String> parameters(boolean isStatic) {
        List<String> types = new ArrayList<>();
        if (!isStatic) {
            types.add("L" + owner + ";");
        }
        int start = 1;
        while (descriptor.charAt(start) != ')') {
            int last = start;
            while (descriptor.charAt(last) == '[') {
                last++;
            }
            if (descriptor.charAt(last) == 'L') {
                last = descriptor.indexOf(';', last);
            }
            types.add(descriptor.substring(start, last + 1));
            start = last + 1;
        }
        return types;
    }

    public String result() {
        return descriptor.substring(descriptor.indexOf(')') + 1);
    }
}
