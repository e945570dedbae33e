import static java.nio.file.StandardOpenOption.*;

import java.io.*;
import java.nio.file.*;
import java.nio.file.attribute.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.*;
import java.util.stream.*;

/** Each scene prints the same under any schedule, so a real JVM is its oracle. The argument is an empty folder. */
public class Scenes {
    interface Work { void run() throws Exception; }
    interface Living { boolean isAlive(); }
    enum Colour { RED, GREEN, BLUE }
    record Holder(byte[] bytes) {}
    static class Plain {}
    static class CallsSuper { @Override public int hashCode() { return super.hashCode(); } }
    static class One { @Override public int hashCode() { return 1; } }
    static class Napper extends Thread implements Living { @Override public void run() { nap(100); } }

    static Path folder;

    static void perform(Work work) {
        try {
            work.run();
        } catch (Exception error) {
            throw new IllegalStateException(error);
        }
    }

    static void nap(long ms) {
        perform(() -> Thread.sleep(ms));
    }

    static Thread start(Work work) {
        Thread thread = new Thread(() -> perform(work));
        thread.start();
        return thread;
    }

    static void scene(String name, Callable<Object> scene) throws Exception {
        System.out.println(name + ": " + scene.call());
    }

    static boolean fillsAllLanes(IntSupplier hash) {
        return IntStream.range(0, 400).map(number -> Math.floorMod(hash.getAsInt(), 8)).distinct().count() == 8;
    }

    static boolean reorders(Set<Object> set) {
        List<Object> objects = Stream.generate(Object::new).limit(50).toList();
        set.addAll(objects);
        return set.containsAll(objects) && !new ArrayList<>(set).equals(objects);
    }

    static void hashes() throws Exception {
        ToIntFunction<Object> reference = Object::hashCode;
        scene("hashes differ", () -> Stream.<IntSupplier>of(
            () -> new byte[1].hashCode(), () -> new Plain().hashCode(), () -> new CallsSuper().hashCode(),
            () -> System.identityHashCode(new ArrayList<>()), () -> Objects.hash(new Object()),
            () -> new Holder(new byte[1]).hashCode(), () -> reference.applyAsInt(new Object()),
            () -> new Object().toString().hashCode(), () -> new StringBuilder().hashCode(),
            () -> new Thread().hashCode()).map(Scenes::fillsAllLanes).toList());
        scene("hashes of enums differ", () -> List.of(
            Colour.RED.hashCode() != Colour.BLUE.hashCode(), TimeUnit.DAYS.hashCode() != TimeUnit.HOURS.hashCode()));
        scene("tables reorder", () -> List.of(
            reorders(new HashSet<>()), reorders(ConcurrentHashMap.newKeySet()),
            reorders(Collections.newSetFromMap(new IdentityHashMap<>()))));
        scene("a hash stays", () -> {
            Object object = new Object();
            int hash = object.hashCode();
            System.gc();
            return List.of(
                hash == System.identityHashCode(object), object.toString().endsWith(Integer.toHexString(hash)),
                hash == CompletableFuture.supplyAsync(object::hashCode).get(), new One().hashCode());
        });
    }

    static void references() throws Exception {
        scene("references to isAlive", () -> {
            Napper napper = new Napper();
            BooleanSupplier bound = napper::isAlive;
            Predicate<Thread> unbound = Thread::isAlive;
            Predicate<Napper> marked = (Predicate<Napper> & Cloneable) Napper::isAlive;
            Living living = napper;
            napper.start();
            List<Boolean> alive = List.of(bound.getAsBoolean(), unbound.test(napper), marked.test(napper), living.isAlive());
            perform(napper::join);
            return alive + " " + bound.getAsBoolean();
        });
        scene("references to wait and notify", () -> {
            List<Integer> box = new ArrayList<>();
            Runnable wake = (Runnable & Cloneable) box::notifyAll;
            synchronized (box) {
                start(() -> { synchronized (box) { box.add(7); wake.run(); } });
                while (box.isEmpty()) perform(box::wait);
            }
            return box;
        });
    }

    static boolean excludes(Object lock, Work change, IntSupplier size) throws Exception {
        Thread other;
        boolean isUnchanged;
        synchronized (lock) {
            other = start(change);
            nap(50);
            isUnchanged = size.getAsInt() == 0;
        }
        other.join();
        return isUnchanged && size.getAsInt() > 0;
    }

    static void monitorsOfJdk() throws Exception {
        var vector = new Vector<Integer>();
        var stack = new Stack<Integer>();
        var table = new Hashtable<Integer, Integer>();
        var properties = new Properties();
        var buffer = new StringBuffer();
        var bytes = new ByteArrayOutputStream();
        var printed = new ByteArrayOutputStream();
        var printer = new PrintStream(printed) {}; // in Java 21, only a subclass locks itself
        var characters = new CharArrayWriter();
        var list = Collections.synchronizedList(new ArrayList<Integer>());
        scene("a block excludes the methods", () -> List.of(
            excludes(vector, () -> vector.add(1), vector::size), excludes(stack, () -> stack.push(1), stack::size),
            excludes(table, () -> table.put(1, 1), table::size),
            excludes(properties, () -> properties.setProperty("a", "b"), properties::size),
            excludes(buffer, () -> buffer.append(1), buffer::length), excludes(bytes, () -> bytes.write(1), bytes::size),
            excludes(printer, () -> printer.println(1), printed::size),
            excludes(characters, () -> characters.write(1), characters::size),
            excludes(list, () -> list.add(1), list::size)));
        scene("a method excludes blocks and methods", () -> {
            List<Thread> others = new ArrayList<>();
            List<String> order = new CopyOnWriteArrayList<>();
            vector.forEach(element -> {
                others.add(start(() -> { synchronized (vector) { order.add("other"); } }));
                others.add(start(() -> order.add(vector.isEmpty() ? "empty" : "other")));
                nap(50);
                order.add("holds " + Thread.holdsLock(vector));
            });
            for (Thread other : others) other.join();
            return order;
        });
        scene("an exception frees the monitor", () -> {
            try {
                return vector.get(99);
            } catch (ArrayIndexOutOfBoundsException expected) {
                start(() -> vector.add(2)).join();
                return Thread.holdsLock(vector) + " " + vector;
            }
        });
        scene("a pipe", () -> {
            var output = new PipedOutputStream();
            var input = new PipedInputStream(output);
            start(() -> { nap(20); output.write(5); output.close(); });
            return input.read();
        });
    }

    static void livesOfThreads() throws Exception {
        scene("the end notifies", () -> {
            Thread thread = start(() -> nap(20));
            synchronized (thread) {
                while (thread.isAlive()) {
                    nap(50);
                    thread.wait();
                }
            }
            return thread.getState();
        });
        scene("join releases the monitor", () -> {
            Thread thread = new Thread(() -> { synchronized (Thread.currentThread()) { nap(10); } });
            synchronized (thread) {
                thread.start();
                thread.join();
            }
            return thread.isAlive();
        });
        scene("an interrupt before the start, and after the end", () -> {
            boolean[] seen = {false};
            Thread thread = new Thread(() -> seen[0] = Thread.currentThread().isInterrupted());
            thread.interrupt();
            boolean before = thread.isInterrupted();
            thread.start();
            thread.join();
            return List.of(before, seen[0], thread.isInterrupted());
        });
        scene("a thread that wants a monitor", () -> {
            synchronized (folder) {
                Thread thread = start(() -> { synchronized (folder) { nap(1); } });
                while (thread.getState() == Thread.State.RUNNABLE) nap(5);
                return thread.getState();
            }
        });
    }

    static boolean isRecent(long ms) {
        return Math.abs(System.currentTimeMillis() - ms) < 5000;
    }

    static void timesOfFiles() throws Exception {
        Path inner = folder.resolve("inner");
        Path file = inner.resolve("file");
        scene("new files have the time of the clock", () -> {
            Files.createDirectory(inner);
            Files.writeString(file, "x");
            File empty = inner.resolve("empty").toFile();
            empty.createNewFile();
            Path copy = Files.copy(file, inner.resolve("copy"));
            var times = Files.readAttributes(file, BasicFileAttributes.class);
            return LongStream.of(
                times.lastModifiedTime().toMillis(), times.creationTime().toMillis(), times.lastAccessTime().toMillis(),
                empty.lastModified(), copy.toFile().lastModified(), Files.getLastModifiedTime(inner).toMillis(),
                File.createTempFile("any", null, inner.toFile()).lastModified()).mapToObj(Scenes::isRecent).toList();
        });
        scene("a time that was set stays until a write", () -> {
            Files.writeString(file, "y");
            Files.setLastModifiedTime(file, FileTime.fromMillis(7000));
            Path moved = Files.move(file, inner.resolve("moved"));
            try (OutputStream output = Files.newOutputStream(moved, APPEND)) {
                nap(10);
                long before = moved.toFile().lastModified();
                output.write(1);
                return before + " " + isRecent(moved.toFile().lastModified());
            }
        });
        scene("a file that is renamed while it is open", () -> {
            try (OutputStream output = new FileOutputStream(file.toFile())) {
                Path moved = Files.move(file, inner.resolve("rolled"));
                nap(10);
                output.write(1);
                return isRecent(moved.toFile().lastModified());
            }
        });
        scene("a file ages", () -> {
            Files.writeString(file, "z");
            nap(100);
            long age = System.currentTimeMillis() - file.toFile().lastModified();
            return age >= 100 && age < 5000;
        });
    }

    public static void main(String[] arguments) throws Exception {
        folder = Files.createTempDirectory(Path.of(arguments[0]), "scenes");
        hashes();
        references();
        monitorsOfJdk();
        livesOfThreads();
        timesOfFiles();
        System.out.println("the end");
    }
}
