package logproof.simulation;

import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;

/**
 * Marks a static method that stands for members of the JDK. It has their parameters, with the receiver as the first.
 * A hook of a body takes the receiver as an Object if its class is not public.
 *
 * <p>The classes of hooks are loaded while the JVM starts, so they must have no static initializers.
 */
@Retention(RetentionPolicy.RUNTIME)
public @interface Hook {
    enum Where {
        /** It replaces the body of the method in simulated threads. */
        BODY(true),
        /** It runs before the body in simulated threads. Without parameters, it does so for all overloads. */
        ENTRY(true),
        /** The same for each overload that has no other hook, and it gets only the receiver. */
        RECEIVER(true),
        /** It gets each value that is read from the static field, in any thread, and returns the one to use. */
        FIELD(true),
        /** It replaces the calls of the method, in any thread. This is for native methods. */
        CALLS(true),
        /** The same, but only in classes whose monitors are simulated. */
        CALLS_WITH_MONITORS(false),
        /** The same, but only outside the JDK. */
        CALLS_OF_PROGRAMS(false);

        /** Whether the build fails if it finds nothing in the JDK to apply the hook to. */
        public final boolean changesTheJdk;

        Where(boolean changesTheJdk) {
            this.changesTheJdk = changesTheJdk;
        }
    }

    Where at();

    /** The members, such as java/lang/Thread.sleep. */
    String[] of();

    /** Whether only some versions of the JDK have the members. */
    boolean isOptional() default false;
}
