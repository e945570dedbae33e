package logproof.simulation;

import static logproof.simulation.Hook.Where.CALLS_WITH_MONITORS;

import java.util.Objects;

/** Stands for `synchronized`, `wait` and `notify`. One simulated thread runs at a time, so no real lock is taken. */
public final class MonitorHooks {
    private MonitorHooks() {}

    public static void lock(Object object) {
        Task task = Task.current();
        if (task != null) {
            Monitor.enter(task, Objects.requireNonNull(object));
        }
    }

    public static void unlock(Object object) {
        Task task = Task.current();
        if (task != null) {
            task.process.throwIfKilled();
            Monitor.heldBy(task, object).exit(task);
        }
    }

    /** For classes of the JDK that take the real lock too. It never throws, or they would not release that. */
    public static void unlockQuietly(Object object) {
        Task task = Task.current();
        if (task != null && Monitor.isHeld(task, object)) {
            Monitor.heldBy(task, object).exit(task);
        }
    }

    public static void lockMethod(Object object) {
        Task task = Task.current();
        if (task != null) {
            Monitor.enter(task, object);
            task.lockedMethods.push(object);
        }
    }

    public static void unlockMethod() {
        Task task = Task.current();
        if (task != null) {
            task.process.throwIfKilled();
            unlock(task.lockedMethods.pop());
        }
    }

    @Hook(at = CALLS_WITH_MONITORS, of = "java/lang/Thread.holdsLock")
    public static boolean holdsLock(Object object) {
        return Task.isSimulated() && Monitor.isHeld(Task.current(), object);
    }

    @Hook(at = CALLS_WITH_MONITORS, of = "java/lang/Object.wait")
    public static void await(Object object) throws InterruptedException {
        await(object, 0, 0);
    }

    @Hook(at = CALLS_WITH_MONITORS, of = "java/lang/Object.wait")
    public static void await(Object object, long ms) throws InterruptedException {
        await(object, ms, 0);
    }

    @Hook(at = CALLS_WITH_MONITORS, of = "java/lang/Object.wait")
    public static void await(Object object, long ms, int nanos) throws InterruptedException {
        Task task = Task.current();
        if (task == null) {
            object.wait(ms, nanos);
        } else {
            Monitor.heldBy(task, object).await(task, ThreadHooks.timeoutOrNever(ms, nanos));
        }
    }

    @Hook(at = CALLS_WITH_MONITORS, of = "java/lang/Object.notify")
    public static void wakeOne(Object object) {
        Task task = Task.current();
        if (task != null) {
            Monitor.heldBy(task, object).wakeOne(task);
        }
    }

    @Hook(at = CALLS_WITH_MONITORS, of = "java/lang/Object.notifyAll")
    public static void wakeAll(Object object) {
        Task task = Task.current();
        if (task != null) {
            Monitor.heldBy(task, object).wakeAll();
        }
    }
}
