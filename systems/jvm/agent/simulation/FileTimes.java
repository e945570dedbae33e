package logproof.simulation;

import static logproof.simulation.Hook.Where.*;

import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * The files that a process changes get the virtual time, on the disk, so later processes see it too.
 *
 * <p>A hook runs before a change, and only begins to watch the file. If the operating system has given it another time,
 * that is replaced before anybody can read it, and before virtual time passes.
 */
public final class FileTimes {
    /** The time that each file had before. It is empty for a file that did not exist. */
    private final Map<Path, Optional<FileTime>> watched = new HashMap<>();
    /** The last new name of each file or folder that was renamed. */
    private final Map<Path, Path> newNames = new HashMap<>();
    private final Scheduler scheduler;

    FileTimes(Scheduler scheduler) {
        this.scheduler = scheduler;
    }

    void watch(Path file) {
        if (file != null && file.getFileSystem() == FileSystems.getDefault()) {
            outsideSimulation(() -> watched.computeIfAbsent(file, FileTimes::timeOf));
        }
    }

    /** An open file knows only the name that it was opened by. To watch a wrong file as well does no harm. */
    void watchOpen(Path file) {
        watchLaterNames(file.toAbsolutePath(), new HashSet<>());
    }

    private void watchLaterNames(Path file, Set<Path> followed) {
        watch(file);
        for (Path part = file; part != null; part = part.getParent()) {
            if (newNames.containsKey(part) && followed.add(part)) {
                watchLaterNames(newNames.get(part).resolve(part.relativize(file)), followed);
            }
        }
    }

    /** A file keeps its time under its new name. */
    void noteRenaming(Path source, Path target) {
        stampAndForget();
        if (source != null && target != null && source.getFileSystem() == target.getFileSystem()) {
            newNames.put(source.toAbsolutePath(), target.toAbsolutePath());
        }
    }

    void noteCreation(Path file) {
        watched.put(file, Optional.empty());
        watched.put(file.toAbsolutePath().getParent(), Optional.empty());
    }

    /** Gives the virtual time to the files that have changed. The others stay watched. */
    private void stamp() {
        if (!watched.isEmpty()) {
            outsideSimulation(() -> watched.entrySet().removeIf(it -> stampIfChanged(it.getKey(), it.getValue())));
        }
    }

    /** Call this when all changes are complete. */
    void stampAndForget() {
        stamp();
        watched.clear();
    }

    private boolean stampIfChanged(Path file, Optional<FileTime> before) {
        if (timeOf(file).equals(before)) {
            return false;
        }
        try {
            Instant now = Instant.ofEpochSecond(ClockHooks.EPOCH_SECONDS, scheduler.now);
            Files.setLastModifiedTime(file, FileTime.from(now));
        } catch (IOException deletedOrForeign) {
            // only the owner of a file may set its time
        }
        return true;
    }

    /** A pipe or a device has none that matters, and setting it would open the device. */
    private static Optional<FileTime> timeOf(Path file) {
        try {
            BasicFileAttributes attributes = Files.readAttributes(file, BasicFileAttributes.class);
            return attributes.isOther() ? Optional.empty() : Optional.of(attributes.lastModifiedTime());
        } catch (IOException missing) {
            return Optional.empty();
        }
    }

    private static void outsideSimulation(Runnable work) {
        JdkInitializers.begin();
        try {
            work.run();
        } finally {
            JdkInitializers.end();
        }
    }

    @Hook(at = ENTRY, of = {"java/io/File.lastModified", "sun/nio/fs/UnixFileAttributes.get"})
    public static void read() {
        SimulatedProcess.current().fileTimes.stamp();
    }

    /** A time that the program sets must stay. */
    @Hook(at = ENTRY, of = "sun/nio/fs/UnixFileAttributeViews$Basic.setTimes")
    public static void set() {
        SimulatedProcess.current().fileTimes.stampAndForget();
    }

    /** As on a file system that keeps only the time of the last change. The time of creation can't be set. */
    @Hook(at = BODY, of = {
        "sun/nio/fs/UnixFileAttributes.creationTime", "sun/nio/fs/UnixFileAttributes.lastAccessTime",
        "sun/nio/fs/UnixFileAttributes.ctime",
    })
    public static FileTime otherTime(Object attributes) {
        return ((BasicFileAttributes) attributes).lastModifiedTime();
    }
}
