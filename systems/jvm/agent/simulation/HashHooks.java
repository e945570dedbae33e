package logproof.simulation;

import static logproof.simulation.Hook.Where.*;

import java.lang.reflect.Proxy;
import java.util.SplittableRandom;
import jdk.internal.misc.Unsafe;

/**
 * Identity hashes differ from object to object, and follow from the seed of the process.
 *
 * <p>The JVM runs with -XX:hashCode=2, so it gives each object the hash 1, which it stores in the object's header.
 * When a simulated thread is the first to ask, these hooks store another hash there. From then on, all threads and all
 * code see that one, also code that is not rewritten.
 */
public final class HashHooks {
    private static final int HASH_OF_JVM = 1;
    private static final long HEADER = 0, LOCK_BITS = 3, UNLOCKED = 1, HASH_BITS = Integer.MAX_VALUE;

    /** The position of the hash in a header. */
    private static int shift;

    private HashHooks() {}

    /** The position depends on the version of the JVM. Returns false if a stored hash does not come back. */
    static boolean findHashInHeader() {
        Object probe = new Object();
        System.identityHashCode(probe);
        int ageEnd = 7; // below this bit are the lock and the age, which a collection changes
        shift = ageEnd + Long.numberOfTrailingZeros(headerOf(probe) >>> ageEnd);
        store(probe, Integer.MAX_VALUE);
        return System.identityHashCode(probe) == Integer.MAX_VALUE;
    }

    /** Only the call shows whether a class has its own method: if it has none, the call leaves a hash in the header. */
    @Hook(at = CALLS, of = "java/lang/Object.hashCode")
    public static int hashOf(Object object) {
        if (object == null || !isUndecided(object)) {
            return object.hashCode();
        }
        int hash = object.hashCode();
        if (hash != HASH_OF_JVM || !hasStored(object, HASH_OF_JVM)) {
            return hash;
        }
        store(object, draw(object));
        return object.hashCode();
    }

    @Hook(at = CALLS, of = "java/lang/System.identityHashCode")
    public static int identityHashOf(Object object) {
        decide(object);
        return System.identityHashCode(object);
    }

    /** Gives an object its identity hash if it has none. The rewriter inserts this before `super.hashCode()`. */
    public static void decide(Object object) {
        if (object != null && isUndecided(object)) {
            store(object, draw(object));
        }
    }

    /**
     * The constructors of shared classes call this. An object of a class initializer would carry a hash from one
     * process into the next, so it gets that of the JVM at once.
     */
    public static void noteConstruction(Object object) {
        Task task = Task.current();
        if (task != null && !task.initializers.isEmpty()) {
            System.identityHashCode(object);
        }
    }

    private static boolean notesConstruction(Class<?> type) {
        return Server.loadsPrograms(type.getClassLoader()) && !type.isHidden() && !type.isArray();
    }

    private static boolean isUndecided(Object object) {
        Task task = Task.current();
        return task != null && hasStored(object, 0);
    }

    /** Each class has its own sequence, so a cache of the JDK that only the first process fills shifts no other one. */
    private static int draw(Object object) {
        SimulatedProcess process = SimulatedProcess.current();
        if (process.sharesObjects && !notesConstruction(object.getClass())) {
            return HASH_OF_JVM;
        }
        String sharedName = nameIfShared(object);
        long source;
        if (sharedName != null) {
            source = sharedName.hashCode();
        } else {
            String type = stableName(object.getClass());
            long number = process.hashesDrawn.merge(type, 1, Integer::sum);
            source = process.seed + ((long) type.hashCode() << Integer.SIZE) + number;
        }
        return new SplittableRandom(source).nextInt(HASH_OF_JVM + 1, Integer.MAX_VALUE);
    }

    /** An object that may outlive its process must get the same hash from each process. For others, this is null. */
    private static String nameIfShared(Object object) {
        if (object instanceof Class<?> type) {
            return stableName(type);
        } else if (object instanceof Enum<?> constant) {
            return constant.getClass().getClassLoader() == SimulatedProcess.current().loader ? null : constant.name();
        }
        boolean mayBeInterned = object instanceof String || object instanceof Boolean || object instanceof Character
            || (object instanceof Number && object.getClass().getPackageName().equals("java.lang"));
        return mayBeInterned ? object.toString() : null;
    }

    /** The JDK numbers the classes of lambdas and proxies across all processes. */
    private static String stableName(Class<?> type) {
        if (Proxy.class.isAssignableFrom(type)) {
            return Proxy.class.getName();
        }
        return type.isHidden() ? type.getPackageName() : type.getName();
    }

    private static long headerOf(Object object) {
        return Unsafe.getUnsafe().getLongVolatile(object, HEADER);
    }

    /** The header of an object that is really locked may be a pointer. Such an object keeps the hash of the JVM. */
    private static boolean hasStored(Object object, int hash) {
        long header = headerOf(object);
        return (header & LOCK_BITS) == UNLOCKED && (header >>> shift & HASH_BITS) == hash;
    }

    private static void store(Object object, long hash) {
        for (long header = headerOf(object); (header & LOCK_BITS) == UNLOCKED; header = headerOf(object)) {
            long changed = header & ~(HASH_BITS << shift) | hash << shift;
            if (Unsafe.getUnsafe().compareAndSetLong(object, HEADER, header, changed)) {
                return;
            }
        }
    }

    // -- these two vary the order of Set.of and Map.of from JVM to JVM

    @Hook(at = FIELD, of = "java/util/ImmutableCollections.SALT32L")
    public static long salt(long real) {
        Task task = Task.current();
        boolean isShared = task == null || (task.process.sharesObjects && !task.initializers.isEmpty());
        return !isShared ? task.process.seed >>> Integer.SIZE : 1;
    }

    @Hook(at = FIELD, of = "java/util/ImmutableCollections.REVERSE")
    public static boolean isReversed(boolean real) {
        return salt(0) % 2 == 0;
    }
}
