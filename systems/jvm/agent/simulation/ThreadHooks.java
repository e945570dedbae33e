package logproof.simulation;

import static logproof.simulation.Hook.Where.*;
import static logproof.simulation.Task.NEVER;

import java.time.Duration;
import java.util.Random;
import java.util.concurrent.Executor;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import jdk.internal.misc.InnocuousThread;
import jdk.internal.misc.Unsafe;

/** Threads take turns. All of java.util.concurrent is covered, since it waits by `park`. */
public final class ThreadHooks {
    private ThreadHooks() {}

    // -- what the rewriter inserts

    public static void reachPlace(int place) {
        Task task = Task.current();
        if (task != null) {
            task.process.scheduler.reachPlace(task, place);
        }
    }

    public static void beginInitializer(int hashOfClass) {
        Task task = Task.current();
        if (task != null) {
            task.initializers.push(new Random(task.process.seed * (2L * hashOfClass + 1)));
        }
    }

    public static void endInitializer() {
        Task task = Task.current();
        if (task != null) {
            task.initializers.pop();
        }
    }

    // -- the life of a thread

    /** The threads that the JDK starts for itself, such as that of a Cleaner, belong to no process. */
    @Hook(at = CALLS, of = "java/lang/Thread.start0")
    public static void start(Thread thread) {
        Task parent = Task.current();
        if (parent == null || thread instanceof InnocuousThread) {
            ((RealThread) thread).startReally();
        } else if (parent.process.scheduler.taskOf(thread) != null) {
            throw new IllegalThreadStateException();
        } else {
            Scheduler scheduler = parent.process.scheduler;
            Task task = new Task(parent.process, thread, ((RealThread) thread)::startReally);
            task.isInterrupted = scheduler.interruptedThreads.removeIf(other -> other == thread);
            scheduler.tasks.add(task);
        }
    }

    /** As in a real JVM, a thread needs its own monitor to end, and notifies all who wait on that. */
    @Hook(at = ENTRY, of = "java/lang/Thread.exit")
    public static void end() {
        Task task = Task.current();
        try {
            Monitor monitor = Monitor.enter(task, task.thread);
            monitor.wakeAll();
            monitor.exit(task);
        } catch (Killed killed) {
            // it ends all the same
        }
        task.process.endTask(task);
    }

    @Hook(at = ENTRY, of = "java/lang/Thread.dispatchUncaughtException")
    public static void noteDeath(Thread thread, Throwable error) {
        Host host = Host.current();
        if (host != null && host.process.end.getCount() > 0) {
            host.world.note("uncaught", host, (thread.getName() + ": " + error).replace('\n', ' '));
        }
    }

    /** Reflection would wrap {@link Killed} in an exception that a program catches. */
    @Hook(at = ENTRY, of = "java/lang/reflect/InvocationTargetException.<init>")
    public static void wrapException() {
        SimulatedProcess.current().throwIfKilled();
    }

    @Hook(at = CALLS, of = "java/lang/Thread.isAlive")
    public static boolean isAlive(Thread thread) {
        SimulatedProcess process = SimulatedProcess.current();
        return process == null ? thread.isAlive() : process.scheduler.taskOf(thread) != null;
    }

    /** For a call through an interface that a subclass of Thread implements. The method is native in some JDKs. */
    @Hook(at = BODY, of = "java/lang/Thread.isAlive", isOptional = true)
    public static boolean isTaskAlive(Thread thread) {
        return isAlive(thread);
    }

    @Hook(at = BODY, of = "java/lang/Thread.activeCount")
    public static int countThreads() {
        return SimulatedProcess.current().scheduler.tasks.size();
    }

    @Hook(at = BODY, of = "java/lang/Thread.getState")
    public static Thread.State stateOf(Thread thread) {
        Scheduler scheduler = SimulatedProcess.current().scheduler;
        Task task = scheduler.taskOf(thread);
        if (task == null) {
            return scheduler.endedThreads.contains(thread) ? Thread.State.TERMINATED : Thread.State.NEW;
        } else if (task == Task.current() || task.isReady.getAsBoolean()) {
            return Thread.State.RUNNABLE;
        } else if (task.wantsMonitor) {
            return Thread.State.BLOCKED;
        }
        return task.deadline == NEVER ? Thread.State.WAITING : Thread.State.TIMED_WAITING;
    }

    // -- interrupts

    @Hook(at = BODY, of = "java/lang/Thread.interrupt")
    public static void interrupt(Thread thread) {
        Scheduler scheduler = SimulatedProcess.current().scheduler;
        Task task = scheduler.taskOf(thread);
        if (task != null) {
            task.isInterrupted = true;
        } else if (!isInterrupted(thread)) {
            scheduler.interruptedThreads.add(thread);
        }
    }

    @Hook(at = BODY, of = "java/lang/Thread.isInterrupted")
    public static boolean isInterrupted(Thread thread) {
        Scheduler scheduler = SimulatedProcess.current().scheduler;
        Task task = scheduler.taskOf(thread);
        return task != null ? task.isInterrupted : scheduler.interruptedThreads.stream().anyMatch(it -> it == thread);
    }

    @Hook(at = BODY, of = "java/lang/Thread.interrupted")
    public static boolean takeInterrupt() {
        Task task = Task.current();
        boolean wasInterrupted = task.isInterrupted;
        task.isInterrupted = false;
        return wasInterrupted;
    }

    // -- waiting

    /** The time is in ms since 1970 if it is absolute, and otherwise in ns, with 0 for no limit. */
    @Hook(at = CALLS, of = "jdk/internal/misc/Unsafe.park")
    public static void park(Unsafe unsafe, boolean isAbsolute, long time) {
        Task task = Task.current();
        if (task == null) {
            unsafe.park(isAbsolute, time);
            return;
        }
        long nanos = time == 0 ? NEVER : time;
        if (isAbsolute) {
            nanos = Task.nanosOf(Math.max(time - ClockHooks.currentTimeMillis(), 0));
        }
        task.block(nanos, () -> task.hasPermit || task.isInterrupted);
        task.hasPermit = false;
    }

    @Hook(at = CALLS, of = "jdk/internal/misc/Unsafe.unpark")
    public static void unpark(Unsafe unsafe, Object thread) {
        Task caller = Task.current();
        Task task = caller == null ? null : caller.process.scheduler.taskOf((Thread) thread);
        if (task == null) {
            unsafe.unpark(thread);
        } else {
            task.hasPermit = true;
        }
    }

    @Hook(at = CALLS_OF_PROGRAMS, of = {"java/lang/Thread.yield", "java/lang/Thread.onSpinWait"})
    public static void spin() {
        Task task = Task.current();
        if (task != null) {
            task.process.scheduler.countWork(task, Scheduler.CLOCK_READING);
        }
    }

    private static long timeout(long ms, int nanos) {
        if (ms < 0) {
            throw new IllegalArgumentException("timeout value is negative");
        }
        return Math.min(Task.nanosOf(ms), NEVER - nanos) + nanos;
    }

    static long timeoutOrNever(long ms, int nanos) {
        return ms == 0 && nanos == 0 ? NEVER : timeout(ms, nanos);
    }

    @Hook(at = CALLS, of = "java/lang/Thread.sleep")
    public static void sleep(long ms) throws InterruptedException {
        if (Task.isSimulated()) {
            sleep(ms, 0);
        } else {
            Thread.sleep(ms);
        }
    }

    @Hook(at = CALLS, of = "java/lang/Thread.sleep")
    public static void sleep(long ms, int nanos) throws InterruptedException {
        Task task = Task.current();
        if (task == null) {
            Thread.sleep(ms, nanos);
            return;
        }
        spin(); // a loop may sleep for 0 ms
        ClockHooks.noteTimer(timeout(ms, nanos));
        task.await(timeout(ms, nanos), () -> false);
    }

    @Hook(at = CALLS, of = "java/lang/Thread.sleep")
    public static void sleep(Duration duration) throws InterruptedException {
        if (!duration.isNegative()) {
            sleep(duration.toMillis(), (int) (duration.toNanosPart() % Task.MS));
        }
    }

    @Hook(at = CALLS, of = "java/lang/Thread.join")
    public static void join(Thread thread) throws InterruptedException {
        join(thread, 0);
    }

    @Hook(at = CALLS, of = "java/lang/Thread.join")
    public static void join(Thread thread, long ms) throws InterruptedException {
        Task task = Task.current();
        if (task == null) {
            thread.join(ms);
            return;
        }
        Task other = task.process.scheduler.taskOf(thread);
        if (other != null && Monitor.isHeld(task, thread)) {
            joinInMonitor(task, other, timeoutOrNever(ms, 0));
        } else if (other != null) {
            task.await(timeoutOrNever(ms, 0), () -> other.hasEnded);
        }
    }

    /** `join` waits on the monitor of the thread, and so releases it. */
    private static void joinInMonitor(Task task, Task other, long nanos) throws InterruptedException {
        Scheduler scheduler = task.process.scheduler;
        long start = scheduler.now;
        while (!other.hasEnded && scheduler.now - start < nanos) {
            Monitor.heldBy(task, other.thread).await(task, nanos == NEVER ? NEVER : nanos - (scheduler.now - start));
        }
    }

    @Hook(at = CALLS, of = "java/lang/Thread.join")
    public static void join(Thread thread, long ms, int nanos) throws InterruptedException {
        join(thread, nanos > 0 && ms < NEVER ? ms + 1 : ms);
    }

    @Hook(at = CALLS, of = "java/lang/Thread.join")
    public static boolean join(Thread thread, Duration duration) throws InterruptedException {
        join(thread, Math.max(duration.toMillis(), 1));
        return !isAlive(thread);
    }

    // -- the pools that a JVM has once

    @Hook(at = FIELD, of = {
        "java/util/concurrent/ForkJoinPool.common", "java/util/concurrent/CompletableFuture.ASYNC_POOL",
    })
    public static ForkJoinPool commonPool(ForkJoinPool real) {
        SimulatedProcess process = SimulatedProcess.current();
        return process == null ? real : process.own("common pool", () -> new ForkJoinPool(2));
    }

    @Hook(at = FIELD, of = "java/util/concurrent/CompletableFuture.ASYNC_POOL")
    public static Executor asyncPool(Executor real) {
        return real instanceof ForkJoinPool pool ? commonPool(pool) : real;
    }

    @Hook(at = FIELD, of = "java/util/concurrent/CompletableFuture$Delayer.delayer", isOptional = true)
    public static ScheduledThreadPoolExecutor delayer(ScheduledThreadPoolExecutor real) {
        SimulatedProcess process = SimulatedProcess.current();
        if (process == null) {
            return real;
        }
        return process.own("delayer", () -> new ScheduledThreadPoolExecutor(1, real.getThreadFactory()));
    }
}
