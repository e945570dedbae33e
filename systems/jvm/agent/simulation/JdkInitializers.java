package logproof.simulation;

/**
 * The initializer of a class of the JDK runs once in a JVM, in whichever process needs it first. So it runs outside the
 * simulation: it takes none of that process's random numbers, and keeps none of its objects.
 */
public final class JdkInitializers {
    /** The task that has left the simulation, and in how many initializers it is. */
    private static volatile Task outside;
    private static int depth;

    private JdkInitializers() {}

    private static boolean isOutside() {
        Task task = outside;
        return task != null && task.thread == Thread.currentThread();
    }

    public static void begin() {
        if (Task.isSimulated()) {
            outside = Task.running;
            Task.running = null;
        }
        if (isOutside()) {
            depth++;
        }
    }

    public static void end() {
        if (isOutside() && --depth == 0) {
            Task.running = outside;
            outside = null;
        }
    }
}
