import java.time.Instant;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.locks.*;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;

/** What it prints does not depend on the schedule, so a real JVM is its oracle. */
public class Ordinary {
    static int counter;
    static volatile boolean flag;

    static synchronized void add(int kind) {
        switch (kind) { // the jumps of both kinds of switch must be moved
            case 0 -> { synchronized (Ordinary.class) { counter += 1; } }
            case 1 -> counter += flag ? 2 : 2;
            case 2 -> throw new IllegalStateException();
            default -> {
                switch (kind * 1000) {
                    case 3000 -> { synchronized (Ordinary.class) { counter += 3; } }
                    case 900000 -> counter = -1;
                    default -> counter += 5;
                }
            }
        }
    }

    static class Sleeper extends Thread {
        @Override public void run() {
            try {
                sleep(100_000);
            } catch (InterruptedException expected) {
                System.out.println("interrupted, and the flag is " + isInterrupted());
            }
        }
    }

    static void monitors() throws Exception {
        ExecutorService pool = Executors.newFixedThreadPool(3);
        for (int number = 0; number < 100; number++) {
            int kind = number % 5;
            pool.submit(() -> add(kind));
        }
        pool.shutdown();
        System.out.println(pool.awaitTermination(1, TimeUnit.MINUTES) + " " + counter);
        List<Integer> box = new ArrayList<>();
        Thread filler = new Thread(() -> { synchronized (box) { box.add(7); box.notifyAll(); } });
        synchronized (box) {
            filler.start();
            while (box.isEmpty()) box.wait();
            System.out.println(box + " " + Thread.holdsLock(box));
        }
        filler.join();
        System.out.println(filler.isAlive() + " " + filler.getState() + " " + Thread.holdsLock(box));
        try {
            box.notify();
        } catch (IllegalMonitorStateException expected) {
            System.out.println("no owner, in line " + Arrays.stream(expected.getStackTrace())
                .filter(frame -> frame.getClassName().equals("Ordinary")).findFirst().get().getLineNumber());
        }
    }

    static void waiting() throws Exception {
        Sleeper sleeper = new Sleeper();
        sleeper.start();
        sleeper.interrupt();
        sleeper.join();
        LongSupplier clock = System::currentTimeMillis;
        long before = clock.getAsLong();
        Instant start = Instant.now();
        CountDownLatch rung = new CountDownLatch(1);
        new Timer(true).schedule(new TimerTask() { @Override public void run() { rung.countDown(); } }, 60);
        rung.await();
        System.out.println((clock.getAsLong() - before >= 60) + " " + Instant.now().isAfter(start.plusMillis(50)));
        System.out.println(Math.abs(new Date().getTime() - Instant.now().toEpochMilli()) < 1000);
        Lock lock = new ReentrantLock();
        lock.lock();
        System.out.println(lock.newCondition().awaitUntil(new Date(clock.getAsLong() + 20)));
        System.out.println(new CompletableFuture<String>().completeOnTimeout("late", 20, TimeUnit.MILLISECONDS).get());
        System.out.println(CompletableFuture.supplyAsync(() -> IntStream.range(0, 1000).parallel().sum()).get());
        new Thread(() -> flag = true).start();
        while (!flag) { }
    }

    public static void main(String[] arguments) throws Exception {
        System.out.println(List.of(arguments) + " " + System.getProperty("colour") + " " + System.getenv("SHAPE"));
        System.setProperty("colour", "changed");
        monitors();
        waiting();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> System.out.println("the hook runs")));
        System.exit(3);
    }
}
