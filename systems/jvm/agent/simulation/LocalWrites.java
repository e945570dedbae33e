package logproof.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import logproof.simulation.Channel.Kind;

/** Counts the changes that a process makes to files, and kills it just before the one that logproof has chosen. */
final class LocalWrites {
    private static final int KILLED = 137;
    private static final List<String> LOGGERS =
        List.of("java.util.logging.", "ch.qos.logback.", "org.apache.logging.", "org.apache.log4j.", "org.slf4j.");

    /** False if a kill waits for a "local write", which is only what {@link #count} gets, and no other "file change". */
    final boolean seesAll;
    int untilKill;
    private final SimulatedProcess process;
    private boolean hasWritten;
    /** The file that was opened or written last, and the turn in which that was. */
    private Path currentFile;
    private int currentTurn;

    LocalWrites(SimulatedProcess process, boolean seesAll) {
        this.process = process;
        this.seesAll = seesAll;
    }

    /** Those of the start-up don't count. Neither do those of a codec, which only the first process unpacks. */
    void count() {
        process.throwIfKilled();
        currentFile = null;
        if ((hasWritten && untilKill == 0) || !process.network.hasConnected() || isCalledBy(ClassPath.CODECS)) {
            return;
        }
        if (!hasWritten) {
            hasWritten = true;
            process.report(Kind.LOCAL_WRITE, 0, Channel.NOTHING);
        }
        if (untilKill == 1) {
            String place = Objects.toString(Stacks.place(Thread.currentThread().getStackTrace()), "a line of the JDK");
            process.report(Kind.KILL_AT_WRITE, 0, place.getBytes(UTF_8));
            process.exit(KILLED);
        }
        untilKill = Math.max(untilKill - 1, 0);
    }

    /** For the kinds of change that are no "local write". A line in a log is no effect of a message. */
    void countIfSeen() {
        process.throwIfKilled();
        boolean matters = !hasWritten || untilKill > 0;
        if (seesAll && matters && !isCalledBy(LOGGERS)) {
            count();
        }
    }

    /** A search tries only the first few numbers, so writes that continue each other, or an opening, count once. */
    void countWriteTo(Path file) {
        process.throwIfKilled();
        if (!file.equals(currentFile) || currentTurn != process.scheduler.turns) {
            countIfSeen();
        }
        continueIn(file);
    }

    /** With null, the next write counts in any case. */
    void continueIn(Path file) {
        currentFile = file;
        currentTurn = process.scheduler.turns;
    }

    private static boolean isCalledBy(List<String> packages) {
        return Stacks.hasCaller(name -> Stacks.startsWithAny(name, packages));
    }
}
