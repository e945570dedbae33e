package logproof.simulation;

import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** What the stack of a thread says: whose code it runs, and where it waits. */
final class Stacks {
    private static final List<String> JDK =
        List.of("java.", "javax.", "jdk.", "sun.", "com.sun.", "logproof.simulation.");
    private static final List<String> LIBRARIES = List.of(
        "org.apache.", "org.springframework.", "org.slf4j.", "org.rocksdb.", "ch.qos.", "com.fasterxml.", "com.google.",
        "io.confluent.", "io.micrometer.", "io.netty.", "reactor.", "scala.", "kotlin.", "kotlinx.");
    /** Classes of the JDK that call a program without holding a real monitor, but for those in the next list. */
    private static final List<String> WITHOUT_LOCKS = List.of(
        "logproof.", "java.util.", "java.lang.Thread", "java.lang.Iterable", "java.lang.reflect.", "jdk.proxy",
        "jdk.internal.reflect.", "java.security.AccessController", "javax.security.auth.Subject");
    private static final List<String> WITH_LOCKS = List.of(
        "java.util.concurrent.ConcurrentHashMap", "java.util.concurrent.CopyOnWrite", "java.util.Hashtable",
        "java.util.Properties", "java.util.Vector", "java.util.logging.", "java.util.zip.", "java.util.jar.");

    private Stacks() {}

    static boolean startsWithAny(String name, List<String> prefixes) {
        for (String prefix : prefixes) {
            if (name.startsWith(prefix)) {
                return true;
            }
        }
        return false;
    }

    /** The JDK also makes the classes of lambdas. Their names differ from run to run. */
    private static boolean isOfJdk(StackTraceElement frame) {
        return startsWithAny(frame.getClassName(), JDK) || frame.getClassName().contains("$$Lambda");
    }

    private static boolean isUsers(StackTraceElement frame) {
        return !isOfJdk(frame) && !startsWithAny(frame.getClassName(), LIBRARIES);
    }

    static boolean hasCaller(Predicate<String> isClass) {
        return StackWalker.getInstance().walk(frames -> frames.anyMatch(frame -> isClass.test(frame.getClassName())));
    }

    /** Whether the current thread may wait. If it held a real monitor, the next thread could block for real. */
    static boolean isFreeOfRealLocks() {
        return !hasCaller(name ->
            startsWithAny(name, JDK) && (!startsWithAny(name, WITHOUT_LOCKS) || startsWithAny(name, WITH_LOCKS)));
    }

    /** Whether the user's own code has called the JDK, and not a library. */
    static boolean isCalledByUser() {
        return outsideJdk(Thread.currentThread().getStackTrace()).limit(1).anyMatch(Stacks::isUsers);
    }

    private static Stream<StackTraceElement> outsideJdk(StackTraceElement[] stack) {
        return Arrays.stream(stack).filter(frame -> !isOfJdk(frame));
    }

    /** The method of the JDK that the program has called, such as java.net.Socket.connect. */
    static String callOfJdk(StackTraceElement[] stack) {
        StackTraceElement called = stack[0];
        for (int index = 0; index < stack.length && isOfJdk(stack[index]); index++) {
            called = stack[index];
        }
        String name = called.getClassName() + "." + called.getMethodName();
        return name.replace("logproof.simulation.Connection.", "java.nio.channels.SocketChannel.");
    }

    /** The innermost line outside the JDK, and the line of the user's code that has led there. Null without any. */
    static String place(StackTraceElement[] stack) {
        StackTraceElement innermost = outsideJdk(stack).findFirst().orElse(null);
        StackTraceElement users = outsideJdk(stack).filter(Stacks::isUsers).findFirst().orElse(innermost);
        if (innermost == null) {
            return null;
        }
        return users == innermost ? lineOf(users) : lineOf(innermost) + ", called from " + lineOf(users);
    }

    static boolean hasUsersCode(StackTraceElement[] stack) {
        return Arrays.stream(stack).anyMatch(Stacks::isUsers);
    }

    private static String lineOf(StackTraceElement frame) {
        String file = frame.getFileName() + ":" + frame.getLineNumber();
        return frame.getClassName() + "." + frame.getMethodName() + "(" + file + ")";
    }
}
