import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.instrument.ClassFileTransformer;
import java.lang.instrument.Instrumentation;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.ProtectionDomain;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import javassist.CannotCompileException;
import javassist.ClassPool;
import javassist.CtMethod;
import javassist.bytecode.AccessFlag;
import javassist.bytecode.BadBytecode;
import javassist.bytecode.Opcode;
import javassist.expr.ExprEditor;
import javassist.expr.MethodCall;

/** Applies the changes in a file of JSON, which controls.toml describes. A change that fits nowhere ends the JVM. */
public class ControlAgent implements ClassFileTransformer {
    private final Map<String, byte[]> changedClasses = new HashMap<>();
    private static final Set<String> NOTED = new HashSet<>();
    private int places;

    public static void premain(String file, Instrumentation instrumentation) {
        try {
            instrumentation.addTransformer(new ControlAgent(new ObjectMapper().readTree(new File(file))));
        } catch (Exception error) {
            System.err.println(error);
            Runtime.getRuntime().halt(1);
        }
    }

    private ControlAgent(JsonNode changes) throws Exception {
        for (JsonNode change : changes) {
            var type = ClassPool.getDefault().get(change.get("class").asText());
            type.defrost();
            places = 0;
            for (CtMethod method : type.getDeclaredMethods()) {
                if (method.getName().matches(change.get("method").asText())) {
                    apply(change, method);
                }
            }
            if (places == 0) {
                throw new IllegalArgumentException("this change fits nowhere: " + change);
            }
            changedClasses.put(type.getName().replace('.', '/'), type.toBytecode());
        }
    }

    /** Negates the first conditional jump of a source line. The opcodes of opposite conditions are neighbours. */
    private void negate(int line, CtMethod method) throws BadBytecode {
        var body = method.getMethodInfo().getCodeAttribute();
        if (body == null) {
            return;
        }
        for (var code = body.iterator(); places == 0 && code.hasNext(); ) {
            int position = code.next();
            int opcode = code.byteAt(position);
            boolean testsNull = opcode == Opcode.IFNULL || opcode == Opcode.IFNONNULL;
            boolean compares = opcode >= Opcode.IFEQ && opcode <= Opcode.IF_ACMPNE;
            if ((testsNull || compares) && method.getMethodInfo().getLineNumber(position) == line) {
                int first = testsNull ? Opcode.IFNULL : Opcode.IFEQ;
                code.writeByte(first + ((opcode - first) ^ 1), position);
                places++;
            }
        }
    }

    /** Lets a method that other classes can call write "called NAME" to a file, which gets "declared NAME" now. */
    private void recordCalls(String file, CtMethod method) throws CannotCompileException {
        int hidden = AccessFlag.PRIVATE | AccessFlag.SYNTHETIC | AccessFlag.ABSTRACT;
        if ((method.getMethodInfo().getAccessFlags() & hidden) == 0 && !method.getName().contains("$")) {
            String name = method.getDeclaringClass().getSimpleName() + "." + method.getName();
            note(file, "declared " + name);
            method.insertBefore("ControlAgent.note(\"" + file + "\", \"called " + name + "\");");
            places++;
        }
    }

    public static synchronized void note(String file, String line) {
        try {
            if (NOTED.add(line)) {
                Files.writeString(Path.of(file), line + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
            }
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    private void apply(JsonNode change, CtMethod method) throws CannotCompileException, BadBytecode {
        if (change.has("negated_line")) {
            negate(change.get("negated_line").asInt(), method);
            return;
        }
        if (change.has("calls_file")) {
            recordCalls(change.get("calls_file").asText(), method);
            return;
        }
        String code = "{" + change.get("code").asText() + "}";
        if (!change.has("call")) {
            method.insertBefore("if (System.out != null) " + code); // The condition keeps the old code reachable.
            places++;
            return;
        }
        method.instrument(new ExprEditor() {
            public void edit(MethodCall call) throws CannotCompileException {
                if ((call.getMethodName() + call.getSignature()).startsWith(change.get("call").asText())) {
                    call.replace(code);
                    places++;
                }
            }
        });
    }

    public byte[] transform(ClassLoader loader, String name, Class<?> redefined, ProtectionDomain domain, byte[] bytes) {
        return changedClasses.get(name);
    }
}
