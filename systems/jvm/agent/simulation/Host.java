package logproof.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;
import static logproof.simulation.Task.MS;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** A machine of a {@link World}, with one process at a time. */
final class Host {
    private static final int LATENCY_MS_MAX = 3, LATE_ONCE_IN = 8;

    final World world;
    final String name;
    final List<Link> links = new ArrayList<>();
    final List<Listener> listeners = new ArrayList<>();
    /** Its packets to these hosts are lost. A host is here once for each cut, so cuts may overlap. */
    final List<Host> unreachable = new ArrayList<>();
    final Disk disk;
    /** Null while none runs. */
    SimulatedProcess process;
    Console console;
    /** As after SIGSTOP: connections are still accepted, and data still arrives. */
    boolean isPaused;
    boolean hasPower = true;
    /** The messages of an observer take no time, and are neither reported nor intercepted. */
    boolean isObserver;
    /** A thread gets no turn while its name has one of these texts. */
    final List<String> heldThreads = new ArrayList<>();
    /** Some of the packets that it sends are up to so late. With 0, none is. */
    int lateMsMax;

    Host(World world, String name) {
        this.world = world;
        this.name = name;
        disk = new Disk(world.random);
    }

    /** The host of the current thread, or null outside a world. */
    static Host current() {
        SimulatedProcess process = SimulatedProcess.current();
        return process == null ? null : process.host;
    }

    void start(String entries) {
        Settings settings = new Settings((entries + "seed=" + world.random.nextLong()).getBytes(UTF_8));
        console = new Console(this);
        process = new SimulatedProcess(null, this, settings, world.classes.loaderForProcess());
        hasPower = true;
        isPaused = false;
    }

    /** As SIGKILL: the files stay as they are, and the connections are closed. */
    void kill() {
        if (process == null) {
            return;
        }
        try {
            process.markAsGone();
            Server.cleanUp(process, world.classes);
            disk.closeFiles();
        } catch (IOException | InterruptedException error) {
            Server.fail("the simulation has failed: " + error);
        }
        List.copyOf(listeners).forEach(Listener::stop);
        List.copyOf(links).forEach(Link::hangUp);
        process = null;
    }

    /** What has not been flushed may be lost, and the peers hear nothing. */
    void cutPower() {
        hasPower = false;
        disk.loseUnflushed();
        kill();
    }

    void cleanUpAfterExit() {
        if (process != null && process.end.getCount() == 0) {
            kill();
        }
    }

    boolean reaches(Host other) {
        return hasPower && other.hasPower && !unreachable.contains(other);
    }

    /** Whole milliseconds, so that packets arrive together, and the seed decides which thread is first. */
    long latency() {
        boolean isLate = lateMsMax > 0 && world.random.nextInt(LATE_ONCE_IN) == 0;
        return MS * (1 + world.random.nextInt(isLate ? lateMsMax : LATENCY_MS_MAX));
    }

    boolean holds(Thread thread) {
        for (int index = 0; index < heldThreads.size(); index++) {
            if (thread.getName().contains(heldThreads.get(index))) {
                return true;
            }
        }
        return false;
    }

    /** One of its threads may have become ready. */
    void wake() {
        if (process != null) {
            process.scheduler.deadline = 0;
        }
    }
}
