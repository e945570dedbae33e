package logproof.simulation;

import static logproof.simulation.Hook.Where.*;

import java.security.SecureRandom;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.UUID;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/** All random numbers of a process follow from its seed. */
public final class RandomHooks {
    private RandomHooks() {}

    private static Random entropy() {
        Task task = Task.current();
        return task.initializers.isEmpty() ? task.process.entropy : task.initializers.peek();
    }

    @Hook(at = BODY, of = "java/util/Random.seedUniquifier")
    public static long seed() {
        return entropy().nextLong();
    }

    @Hook(at = BODY, of = "java/util/concurrent/ThreadLocalRandom.nextSeed")
    public static long seed(ThreadLocalRandom random) {
        return seed();
    }

    @Hook(at = BODY, of = {"java/lang/Math.random", "java/lang/StrictMath.random"})
    public static double random() {
        return entropy().nextDouble();
    }

    @Hook(at = BODY, of = "java/util/Collections.shuffle")
    public static void shuffle(List<?> list) {
        Collections.shuffle(list, entropy());
    }

    /** A UUID of version 4 and of the usual variant. */
    @Hook(at = BODY, of = "java/util/UUID.randomUUID")
    public static UUID randomUuid() {
        return new UUID((seed() & ~0xF000L) | 0x4000L, (seed() >>> 2) | Long.MIN_VALUE);
    }

    /** The names of temporary files stay random, or a second run would find the files of the first one. */
    @Hook(at = BODY, of = "java/security/SecureRandom.nextBytes")
    public static void fill(SecureRandom random, byte[] bytes) {
        boolean isForFile =
            Stacks.hasCaller(name -> name.endsWith(".TempFileHelper") || name.endsWith("$TempDirectory"));
        Random source = isForFile ? new Random(System.nanoTime()) : entropy();
        source.nextBytes(bytes);
    }

    @Hook(at = FIELD, of = "java/util/SplittableRandom.defaultGen")
    public static AtomicLong splittableSeeds(AtomicLong real) {
        return Task.isSimulated() ? new AtomicLong(seed()) : real;
    }

    /** These two choose the queues of a ForkJoinPool. */
    @Hook(at = FIELD, of = "java/util/concurrent/ThreadLocalRandom.seeder")
    public static AtomicLong threadSeeds(AtomicLong real) {
        SimulatedProcess process = SimulatedProcess.current();
        return process == null ? real : process.own("seeds of threads", () -> new AtomicLong(process.seed));
    }

    @Hook(at = FIELD, of = "java/util/concurrent/ThreadLocalRandom.probeGenerator")
    public static AtomicInteger probes(AtomicInteger real) {
        SimulatedProcess process = SimulatedProcess.current();
        return process == null ? real : process.own("probes", AtomicInteger::new);
    }
}
