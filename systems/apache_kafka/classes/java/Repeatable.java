package logproof;

import java.lang.reflect.Field;
import java.security.Provider;
import java.security.SecureRandomSpi;
import java.security.Security;

/** Takes chance out of a JVM: from the ids of members and topics, and from the order of Set.of and Map.of. */
public final class Repeatable extends Provider {
    /** The seed of the next random id. */
    public static long count;

    private Repeatable() {
        super("repeatable", "1", "random numbers that are the same in each run");
        put("SecureRandom.repeatable", Numbers.class.getName());
    }

    public static class Numbers extends SecureRandomSpi {
        protected void engineSetSeed(byte[] seed) {}

        protected byte[] engineGenerateSeed(int size) {
            return new byte[size];
        }

        protected void engineNextBytes(byte[] bytes) {
            new java.util.Random(count++).nextBytes(bytes);
        }
    }

    static void installRandomIds() {
        Security.insertProviderAt(new Repeatable(), 1);
    }

    /** A JVM draws the order in which its immutable sets and maps iterate when it starts. This sets that order. */
    @SuppressWarnings("removal")
    static void fixOrderOfCollections() {
        try {
            Field instance = sun.misc.Unsafe.class.getDeclaredField("theUnsafe");
            instance.setAccessible(true);
            sun.misc.Unsafe unsafe = (sun.misc.Unsafe) instance.get(null);
            Class<?> collections = Class.forName("java.util.ImmutableCollections");
            Field salt = collections.getDeclaredField("SALT32L");
            Field reverse = collections.getDeclaredField("REVERSE");
            unsafe.putLong(unsafe.staticFieldBase(salt), unsafe.staticFieldOffset(salt), 0);
            unsafe.putBoolean(unsafe.staticFieldBase(reverse), unsafe.staticFieldOffset(reverse), false);
        } catch (ReflectiveOperationException | UnsupportedOperationException otherJava) {
            // The comparison sorts what it can, and reports no difference that a build also has from itself.
        }
    }
}
