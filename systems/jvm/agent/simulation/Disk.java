package logproof.simulation;

import static logproof.simulation.Hook.Where.*;
import static logproof.simulation.Task.MS;

import java.io.File;
import java.io.FileDescriptor;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;

/**
 * The files of a host are real, and a flush only takes virtual time. A loss of power cuts the unflushed ends off the
 * files that are open as channels. Left out: all other losses, such as those of mapped files, or of renamings.
 */
public final class Disk {
    private static final int FLUSH_MS_MAX = 4;

    /** Whether each write and each flush fails. */
    boolean isFailing;
    private final Random random;
    private final Map<FileChannel, Long> flushedSizes = new LinkedHashMap<>();

    Disk(Random random) {
        this.random = random;
    }

    private static Disk current() {
        Host host = Host.current();
        return host == null ? null : host.disk;
    }

    static void throwIfFailing() throws IOException {
        Disk disk = current();
        if (disk != null && disk.isFailing) {
            throw new IOException("Input/output error");
        }
    }

    @Hook(at = CALLS_OF_PROGRAMS, of = "java/nio/channels/FileChannel.open")
    public static FileChannel open(Path path, OpenOption[] options) throws IOException {
        FileChannel file = FileChannel.open(path, options);
        Disk disk = current();
        if (disk != null && List.of(options).contains(StandardOpenOption.WRITE)) {
            disk.flushedSizes.keySet().removeIf(other -> !other.isOpen());
            disk.flushedSizes.put(file, file.size());
        }
        return file;
    }

    @Hook(at = CALLS_OF_PROGRAMS, of = "java/nio/channels/FileChannel.force")
    public static void force(FileChannel file, boolean withMetadata) throws IOException {
        Disk disk = current();
        if (disk == null) {
            file.force(withMetadata);
            return;
        }
        long size = file.size();
        disk.flush();
        disk.flushedSizes.computeIfPresent(file, (same, flushed) -> Math.max(flushed, size));
    }

    @Hook(at = CALLS_OF_PROGRAMS, of = "java/io/FileDescriptor.sync")
    public static void sync(FileDescriptor file) throws IOException {
        if (current() == null) {
            file.sync();
        } else {
            current().flush();
        }
    }

    @Hook(at = CALLS_OF_PROGRAMS, of = "java/nio/MappedByteBuffer.force")
    public static MappedByteBuffer force(MappedByteBuffer buffer) {
        return current() == null ? buffer.force() : buffer;
    }

    @Hook(at = CALLS_OF_PROGRAMS, of = "java/nio/channels/FileChannel.truncate")
    public static FileChannel truncate(FileChannel file, long size) throws IOException {
        file.truncate(size);
        if (current() != null) {
            current().flushedSizes.computeIfPresent(file, (same, flushed) -> Math.min(flushed, size));
        }
        return file;
    }

    /** File systems list a folder in different orders. */
    @Hook(at = CALLS_OF_PROGRAMS, of = "java/io/File.listFiles")
    public static File[] list(File folder) {
        File[] files = folder.listFiles();
        if (files != null && current() != null) {
            Arrays.sort(files);
        }
        return files;
    }

    @Hook(at = CALLS_OF_PROGRAMS, of = "java/nio/file/Files.list")
    public static Stream<Path> list(Path folder) throws IOException {
        return current() == null ? Files.list(folder) : Files.list(folder).sorted();
    }

    private void flush() throws IOException {
        throwIfFailing();
        if (Task.current().initializers.isEmpty() && Stacks.isFreeOfRealLocks()) {
            Task.current().block(MS * random.nextInt(FLUSH_MS_MAX + 1), () -> false);
        }
    }

    void loseUnflushed() {
        flushedSizes.forEach((file, flushed) -> {
            try {
                if (file.isOpen() && file.size() > flushed) {
                    file.truncate(random.nextLong(flushed, file.size() + 1));
                }
            } catch (IOException error) {
                throw new UncheckedIOException(error);
            }
        });
    }

    void closeFiles() throws IOException {
        for (FileChannel file : flushedSizes.keySet()) {
            file.close();
        }
        flushedSizes.clear();
    }
}
