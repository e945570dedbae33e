package logproof.simulation;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Random;
import java.util.function.BooleanSupplier;
import jdk.internal.misc.Unsafe;

/** A simulated thread. It is a real one, but in the whole JVM only one task has the turn. */
public final class Task {
    static final long MS = 1_000_000;
    static final long NEVER = Long.MAX_VALUE;

    /** Null while logproof has the turn. For all other threads, the JDK behaves as usual. */
    static volatile Task running;

    final SimulatedProcess process;
    final Thread thread;
    final Deque<Object> lockedMethods = new ArrayDeque<>();
    /** The random numbers of each class initializer that it is in. Those must not depend on when a class is loaded. */
    final Deque<Random> initializers = new ArrayDeque<>();
    BooleanSupplier isReady = () -> true;
    long deadline = NEVER;
    /** How busy it has been since it has last let time pass. */
    int work;
    int forcedSleeps;
    boolean hasPermit;
    /** The real flag is never set, since it would close the channel to logproof. */
    boolean isInterrupted;
    boolean wantsMonitor;
    boolean hasEnded;
    /** Starts the real thread at its first turn, and is then null. */
    private Runnable starter;

    Task(SimulatedProcess process, Thread thread, Runnable starter) {
        this.process = process;
        this.thread = thread;
        this.starter = starter;
    }

    /** The task of the current thread, or null if that is not simulated. */
    static Task current() {
        Task task = running;
        return task != null && task.thread == Thread.currentThread() ? task : null;
    }

    public static boolean isSimulated() {
        return current() != null;
    }

    static long nanosOf(long ms) {
        return ms > NEVER / MS ? NEVER : ms * MS;
    }

    /** Lets the others run until a condition holds, or some time has passed. */
    void block(long nanos, BooleanSupplier condition) {
        process.throwIfKilled();
        Scheduler scheduler = process.scheduler;
        long before = scheduler.now;
        deadline = nanos > NEVER - before ? NEVER : before + nanos;
        isReady = condition;
        scheduler.passTurn();
        awaitTurn();
        if (scheduler.now > before) {
            work = 0;
            forcedSleeps = 0;
        }
    }

    /** The same, but an interrupt ends it. */
    void await(long nanos, BooleanSupplier condition) throws InterruptedException {
        block(nanos, () -> isInterrupted || condition.getAsBoolean());
        if (isInterrupted) {
            isInterrupted = false;
            throw new InterruptedException();
        }
    }

    boolean hasStarted() {
        return starter == null;
    }

    void giveTurn() {
        Runnable start = starter;
        starter = null;
        running = this;
        if (start != null) {
            start.run();
        } else if (thread != Thread.currentThread()) {
            Unsafe.getUnsafe().unpark(thread);
        }
    }

    /** In a process that is gone, the next turn is the last. */
    void awaitTurn() {
        while (running != this) {
            Unsafe.getUnsafe().park(false, 0); // the hook in LockSupport would simulate this if the turn came just now
        }
        process.throwIfKilled();
    }
}
