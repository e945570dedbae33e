import java.io.*;
import java.lang.invoke.*;
import java.net.*;
import java.nio.channels.*;
import java.nio.file.*;
import java.security.SecureRandom;
import java.util.*;
import java.util.concurrent.*;
import java.util.stream.IntStream;

/** Does the one thing that its first argument names. A second argument is a port or a folder of the test. */
public class Probe {
    public static void holdLock(String folder) throws Exception {
        var file = FileChannel.open(Path.of(folder, "lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        System.out.println("has the lock: " + (file.tryLock() != null));
        try {
            Thread.sleep(1_000_000);
        } catch (Throwable anything) {
            Files.writeString(Path.of(folder, "caught"), "");
        } finally {
            Files.writeString(Path.of(folder, "finally"), "");
        }
    }

    static void printChance() throws Exception {
        List<Integer> numbers = new ArrayList<>(List.of(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12));
        Collections.shuffle(numbers);
        for (Object value : List.of(numbers, Math.random(), new Random().nextLong(), new SecureRandom().nextLong(),
                new SplittableRandom().nextLong(), ThreadLocalRandom.current().nextLong(), UUID.randomUUID(),
                new Object(), Set.copyOf(IntStream.range(0, 100).boxed().toList()))) {
            System.out.println(value);
        }
        StringBuffer order = new StringBuffer();
        List<Thread> threads = new ArrayList<>();
        numbers.stream().sorted().forEach(number -> threads.add(new Thread(() -> order.append(number).append(' '))));
        threads.forEach(Thread::start);
        for (Thread thread : threads) thread.join();
        System.out.println(order);
    }

    static final Vector<Integer> LAST = new Vector<>(List.of(0));

    static void countInMonitors(int number) {
        synchronized (LAST) {
            LAST.set(0, number);
            LAST.elements().nextElement();
        }
    }

    static void blockForReal() throws Exception {
        Map<Integer, Integer> map = new ConcurrentHashMap<>();
        map.computeIfAbsent(1, key -> CompletableFuture.supplyAsync(() -> map.put(1, 2), task -> new Thread(task).start()).join());
    }

    public static void main(String[] arguments) throws Exception {
        switch (arguments[0]) {
            case "chance" -> printChance();
            case "lock" -> Executors.newSingleThreadExecutor().submit(() -> {
                try {
                    return Probe.class.getMethod("holdLock", String.class).invoke(null, arguments[1]);
                } catch (Exception wrapped) {
                    return Files.writeString(Path.of(arguments[1], "wrapped"), "");
                }
            });
            case "throws" -> throw new IllegalStateException("on purpose");
            case "socket" -> new Socket("127.0.0.1", Integer.parseInt(arguments[1]));
            case "channel" -> SocketChannel.open(new InetSocketAddress("127.0.0.1", Integer.parseInt(arguments[1])));
            case "other-port" -> ((SocketChannel) SocketChannel.open().configureBlocking(false))
                .connect(new InetSocketAddress("127.0.0.1", Integer.parseInt(arguments[1])));
            case "server" -> new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
            case "subprocess" -> new ProcessBuilder("true").start();
            case "library" -> System.loadLibrary("no-such-library");
            case "reflection" -> Thread.class.getMethod("isAlive").invoke(new Thread());
            case "handle" -> MethodHandles.lookup().findStatic(System.class, "nanoTime", MethodType.methodType(long.class));
            case "mapping" -> new RandomAccessFile(File.createTempFile("any", null), "rw").getChannel()
                .map(FileChannel.MapMode.READ_WRITE, 0, 8);
            case "asynchronous" -> AsynchronousFileChannel.open(Files.createTempFile("any", null), StandardOpenOption.WRITE);
            case "hot" -> IntStream.range(0, 20_000).forEach(Probe::countInMonitors);
            case "real-lock" -> blockForReal();
            default -> throw new IllegalArgumentException(arguments[0]);
        }
    }
}
