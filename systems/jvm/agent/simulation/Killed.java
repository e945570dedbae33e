package logproof.simulation;

/** Ends the threads of a process that is gone. Rewritten code passes it on, and runs no `catch` and no `finally`. */
public final class Killed extends Error {
    Killed() {
        super(null, null, false, false);
    }
}
