package logproof.simulation;

import static logproof.simulation.Task.NEVER;

import java.util.ArrayList;
import java.util.List;

/** The monitor of an object in one process. It exists only while a thread holds it, wants it, or waits on it. */
final class Monitor {
    private final Object object;
    private final List<Task> waiting = new ArrayList<>(0);
    private Task owner;
    private int depth;
    private int entries;

    private Monitor(Object object) {
        this.object = object;
    }

    /** The monitor if it is in use, and otherwise null. A table would give the object an identity hash. */
    private static Monitor find(Task task, Object object) {
        List<Monitor> monitors = task.process.monitors;
        for (int index = monitors.size() - 1; index >= 0; index--) {
            if (monitors.get(index).object == object) {
                return monitors.get(index);
            }
        }
        return null;
    }

    static boolean isHeld(Task task, Object object) {
        Monitor monitor = find(task, object);
        return monitor != null && monitor.owner == task;
    }

    static Monitor heldBy(Task task, Object object) {
        Monitor monitor = find(task, object);
        if (monitor == null || monitor.owner != task) {
            throw new IllegalMonitorStateException("current thread is not owner");
        }
        return monitor;
    }

    static Monitor enter(Task task, Object object) {
        Monitor monitor = find(task, object);
        if (monitor == null) {
            monitor = new Monitor(object);
            task.process.monitors.add(monitor);
        }
        monitor.entries++;
        monitor.acquire(task, 1);
        return monitor;
    }

    private void acquire(Task task, int times) {
        if (owner != null && owner != task) {
            task.wantsMonitor = true;
            task.block(NEVER, () -> owner == null);
            task.wantsMonitor = false;
        }
        owner = task;
        depth += times;
    }

    void exit(Task task) {
        if (--depth == 0) {
            owner = null;
        }
        if (--entries == 0) {
            task.process.monitors.remove(this);
        }
    }

    void await(Task task, long nanos) throws InterruptedException {
        int times = depth;
        owner = null;
        depth = 0;
        waiting.add(task);
        task.block(nanos, () -> task.isInterrupted || !waiting.contains(task));
        boolean wasNotified = !waiting.remove(task);
        acquire(task, times);
        if (task.isInterrupted && !wasNotified) {
            task.isInterrupted = false;
            throw new InterruptedException();
        }
    }

    void wakeOne(Task task) {
        if (!waiting.isEmpty()) {
            waiting.remove(task.process.scheduler.timing.nextInt(waiting.size()));
        }
    }

    void wakeAll() {
        waiting.clear();
    }
}
