package logproof.simulation;

import static logproof.simulation.Hook.Where.*;

import java.lang.invoke.MethodHandles.Lookup;
import java.nio.ByteBuffer;
import java.security.ProtectionDomain;
import java.util.Arrays;
import java.util.function.BiFunction;
import jdk.internal.access.SharedSecrets;

/**
 * Each class of a program is rewritten when it is defined, by whichever class loader.
 *
 * <p>A transformer of java.lang.instrument would not do: Java 25 verifies what that returns, whatever the options say.
 */
public final class ClassHooks {
    /** Null while the JVM starts. */
    static volatile BiFunction<ClassLoader, byte[], byte[]> rewriter;

    private ClassHooks() {}

    private static byte[] rewrite(ClassLoader loader, byte[] bytes) {
        return rewriter != null && Server.loadsPrograms(loader) ? rewriter.apply(loader, bytes) : bytes;
    }

    @Hook(at = CALLS, of = "java/lang/ClassLoader.defineClass1")
    public static Class<?> define(
            ClassLoader loader, String name, byte[] bytes, int from, int size, ProtectionDomain domain, String source) {
        byte[] rewritten = rewrite(loader, Arrays.copyOfRange(bytes, from, from + size));
        return SharedSecrets.getJavaLangAccess().defineClass(loader, name, rewritten, domain, source);
    }

    @Hook(at = CALLS, of = "java/lang/ClassLoader.defineClass2")
    public static Class<?> define(
            ClassLoader loader, String name, ByteBuffer buffer, int from, int size, ProtectionDomain domain,
            String source) {
        byte[] bytes = new byte[size];
        buffer.get(from, bytes);
        return define(loader, name, bytes, 0, size, domain, source);
    }

    @Hook(at = CALLS_OF_PROGRAMS, of = "java/lang/invoke/MethodHandles$Lookup.defineClass")
    public static Class<?> define(Lookup lookup, byte[] bytes) throws IllegalAccessException {
        return lookup.defineClass(rewrite(lookup.lookupClass().getClassLoader(), bytes.clone()));
    }
}
