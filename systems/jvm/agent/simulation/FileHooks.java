package logproof.simulation;

import static logproof.simulation.Hook.Where.*;

import java.io.File;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel.MapMode;
import java.nio.channels.WritableByteChannel;
import java.nio.file.*;
import java.nio.file.attribute.FileAttribute;
import java.util.Arrays;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import jdk.internal.misc.Unsafe;
import sun.nio.ch.FileChannelImpl;

/**
 * Files are real. But a process can be killed just before it changes one, and its locks end with it.
 *
 * <p>Each hook tells {@link LocalWrites} of a change, and {@link FileTimes} of the files whose times it may set.
 */
public final class FileHooks {
    /** RandomAccessFile.O_RDWR */
    private static final int READ_AND_WRITE = 2;

    private FileHooks() {}

    private static LocalWrites writes() {
        return SimulatedProcess.current().writes;
    }

    private static FileTimes times() {
        return SimulatedProcess.current().fileTimes;
    }

    /** Null for a name that no file can have. The JDK then reports that in its own way. */
    private static Path pathOf(String name) {
        try {
            return name == null ? null : Path.of(name);
        } catch (InvalidPathException invalid) {
            return null;
        }
    }

    private static void watchFolderOf(Path file) {
        if (file != null) {
            times().watch(file.toAbsolutePath().getParent());
        }
    }

    private static void watchWithFolder(Path file) {
        times().watch(file);
        watchFolderOf(file);
    }

    // -- opening a file for writing

    private static void noteOpening(Path file) {
        writes().continueIn(file);
        watchWithFolder(file);
    }

    private static boolean allowWriting(Set<? extends OpenOption> options) {
        return options.contains(StandardOpenOption.WRITE) || options.contains(StandardOpenOption.APPEND);
    }

    @Hook(at = ENTRY, of = "java/io/FileOutputStream.open")
    public static void open(FileOutputStream stream, String name, boolean appends) {
        writes().count();
        noteOpening(pathOf(name));
    }

    @Hook(at = ENTRY, of = "java/nio/file/Files.newOutputStream")
    public static void open(Path file, OpenOption[] options) {
        writes().count();
        noteOpening(file);
    }

    @Hook(at = ENTRY, of = {"java/nio/channels/FileChannel.open", "java/nio/file/Files.newByteChannel"})
    public static void open(Path file, Set<? extends OpenOption> options, FileAttribute<?>[] attributes) {
        if (allowWriting(options)) {
            writes().count();
            noteOpening(file);
        }
    }

    @Hook(at = ENTRY, of = "java/io/RandomAccessFile.open")
    public static void open(RandomAccessFile file, String name, int mode) {
        if ((mode & READ_AND_WRITE) != 0) {
            writes().countIfSeen();
            noteOpening(pathOf(name));
        }
    }

    // -- the entries of folders

    /** A program may make sure of a folder for each message, which changes nothing. */
    private static void create(Path file) {
        if (file != null && !Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
            writes().countIfSeen();
            watchWithFolder(file);
        }
    }

    @Hook(at = ENTRY, of = {"java/io/File.createNewFile", "java/io/File.mkdir"})
    public static void create(File file) {
        create(pathOf(file.getPath()));
    }

    @Hook(at = ENTRY, of = "java/nio/file/Files.createDirectory")
    public static void createFolder(Path folder, FileAttribute<?>[] attributes) {
        create(folder);
    }

    /** The name is known only afterwards. */
    @Hook(at = CALLS_OF_PROGRAMS, of = "java/io/File.createTempFile")
    public static File createTemporary(String prefix, String suffix, File folder) throws IOException {
        if (!Task.isSimulated()) {
            return File.createTempFile(prefix, suffix, folder);
        }
        writes().countIfSeen();
        File file = File.createTempFile(prefix, suffix, folder);
        times().noteCreation(file.toPath());
        return file;
    }

    @Hook(at = CALLS_OF_PROGRAMS, of = "java/io/File.createTempFile")
    public static File createTemporary(String prefix, String suffix) throws IOException {
        return createTemporary(prefix, suffix, null);
    }

    @Hook(at = ENTRY, of = "java/nio/file/Files.createLink")
    public static void link(Path link, Path target) {
        writes().countIfSeen();
        watchFolderOf(link);
    }

    @Hook(at = ENTRY, of = "java/nio/file/Files.createSymbolicLink")
    public static void link(Path link, Path target, FileAttribute<?>[] attributes) {
        link(link, target);
    }

    @Hook(at = ENTRY, of = "java/nio/file/Files.copy")
    public static void copy(Path source, Path target, CopyOption[] options) {
        writes().countIfSeen();
        times().stampAndForget();
        watchFolderOf(target);
        if (!Arrays.asList(options).contains(StandardCopyOption.COPY_ATTRIBUTES)) {
            times().watch(target);
        }
    }

    @Hook(at = ENTRY, of = "java/nio/file/Files.move")
    public static void move(Path source, Path target, CopyOption[] options) {
        writes().count();
        times().noteRenaming(source, target);
        watchFolderOf(source);
        watchFolderOf(target);
    }

    @Hook(at = ENTRY, of = "java/io/File.renameTo")
    public static void move(File source, File target) {
        move(pathOf(source.getPath()), pathOf(target.getPath()), null);
    }

    @Hook(at = ENTRY, of = {"java/nio/file/Files.delete", "java/nio/file/Files.deleteIfExists"})
    public static void delete(Path file) {
        writes().count();
        watchFolderOf(file);
    }

    @Hook(at = ENTRY, of = "java/io/File.delete")
    public static void delete(File file) {
        delete(pathOf(file.getPath()));
    }

    @Hook(at = ENTRY, of = {
        "java/io/File.setLastModified", "java/io/File.setReadOnly", "java/nio/file/Files.setLastModifiedTime",
        "java/nio/file/Files.setAttribute", "java/nio/file/Files.setPosixFilePermissions",
    })
    public static void setAttribute() {
        writes().countIfSeen();
        times().stampAndForget();
    }

    // -- files that are open

    /** The three classes have a field `path`, which is null for a bare descriptor such as that of the output. */
    private static void write(Class<?> type, Object open) throws IOException {
        Unsafe unsafe = Unsafe.getUnsafe();
        Path file = pathOf((String) unsafe.getReference(open, unsafe.objectFieldOffset(type, "path")));
        if (file != null) {
            Disk.throwIfFailing();
            writes().countWriteTo(file);
            times().watchOpen(file);
        }
    }

    @Hook(at = RECEIVER, of = "java/io/FileOutputStream.write")
    public static void write(FileOutputStream stream) throws IOException {
        write(FileOutputStream.class, stream);
    }

    /** Its other methods for writing call these. */
    @Hook(at = RECEIVER, of = {
        "java/io/RandomAccessFile.write", "java/io/RandomAccessFile.writeBytes", "java/io/RandomAccessFile.writeChars",
    })
    public static void write(RandomAccessFile file) throws IOException {
        write(RandomAccessFile.class, file);
    }

    /** The method is native in Java 17. */
    @Hook(at = CALLS_OF_PROGRAMS, of = "java/io/RandomAccessFile.setLength")
    public static void setLength(RandomAccessFile file, long length) throws IOException {
        if (Task.isSimulated()) {
            seek();
            write(file);
        }
        file.setLength(length);
    }

    @Hook(at = RECEIVER, of = "sun/nio/ch/FileChannelImpl.write")
    public static void write(FileChannelImpl channel) throws IOException {
        write(FileChannelImpl.class, channel);
    }

    @Hook(at = ENTRY, of = "sun/nio/ch/FileChannelImpl.write")
    public static void writeAt(FileChannelImpl channel, ByteBuffer bytes, long position) throws IOException {
        changeAnywhere(channel);
    }

    @Hook(at = RECEIVER, of = {"sun/nio/ch/FileChannelImpl.truncate", "sun/nio/ch/FileChannelImpl.transferFrom"})
    public static void changeAnywhere(FileChannelImpl channel) throws IOException {
        seek();
        write(channel);
    }

    @Hook(at = ENTRY, of = "sun/nio/ch/FileChannelImpl.transferTo")
    public static void transfer(FileChannelImpl source, long position, long size, WritableByteChannel target)
            throws IOException {
        if (target instanceof FileChannelImpl channel) {
            write(channel);
        }
    }

    /** What is written after one of these calls does not continue the last write. */
    @Hook(at = ENTRY, of = {
        "java/io/RandomAccessFile.seek", "java/io/FileDescriptor.close", "sun/nio/ch/FileChannelImpl.force",
    })
    public static void seek() {
        writes().continueIn(null);
    }

    @Hook(at = ENTRY, of = "sun/nio/ch/FileChannelImpl.position")
    public static void seek(FileChannelImpl channel, long position) {
        seek();
    }

    @Hook(at = ENTRY, of = {"sun/nio/ch/FileChannelImpl.lock", "sun/nio/ch/FileChannelImpl.tryLock"})
    public static void lock(FileChannelImpl file, long position, long size, boolean isShared) {
        SimulatedProcess.current().resources.add(file);
    }

    // -- writes that no hook would see

    @Hook(at = ENTRY, of = "sun/nio/ch/FileChannelImpl.mapInternal")
    public static void map(FileChannelImpl file, MapMode mode, long position, long size, int access, boolean isSync) {
        if (mode != MapMode.READ_ONLY && mode != MapMode.PRIVATE && Host.current() == null) {
            Escapes.refuse("maps a file into memory for writing");
        }
    }

    @Hook(at = ENTRY, of = "java/nio/channels/AsynchronousFileChannel.open")
    public static void openAsynchronous(
            Path file, Set<? extends OpenOption> options, ExecutorService pool, FileAttribute<?>[] attributes) {
        if (allowWriting(options)) {
            Escapes.refuse("opens an asynchronous channel for writing");
        }
    }
}
