package logproof.simulation;

import static logproof.simulation.Hook.Where.ENTRY;

/** The calls by which a program would leave the simulation. Each ends its run without a verdict, before it acts. */
public final class Escapes {
    private Escapes() {}

    public static void giveUp(String reason) {
        SimulatedProcess process = SimulatedProcess.current();
        if (process == null) {
            Server.fail(reason);
        } else {
            process.giveUp(reason);
        }
    }

    /** It never returns. Its type lets a caller end with `throw`. */
    static Killed refuse(String action) {
        StackTraceElement[] stack = Thread.currentThread().getStackTrace();
        giveUp("it " + action + ", by " + Stacks.callOfJdk(stack) + ", at " + Stacks.place(stack));
        return new Killed();
    }

    @Hook(at = ENTRY, of = "java/net/Socket.connect")
    public static void blockingSocket() {
        refuse("opens a blocking socket");
    }

    @Hook(at = ENTRY, of = {
        "java/net/ServerSocket.bind", "java/net/DatagramSocket.createDelegate",
        "java/nio/channels/AsynchronousSocketChannel.open", "java/nio/channels/AsynchronousServerSocketChannel.open",
    })
    public static void otherSocket() {
        refuse("opens a socket that is not to a broker");
    }

    @Hook(at = ENTRY, of = {"java/lang/ProcessBuilder.start", "java/lang/ProcessBuilder.startPipeline"})
    public static void subprocess() {
        refuse("starts a subprocess");
    }

    @Hook(at = ENTRY, of = "java/lang/VirtualThread.start", isOptional = true)
    public static void virtualThread() {
        refuse("starts a virtual thread");
    }

    @Hook(at = ENTRY, of = {"java/lang/System.setOut", "java/lang/System.setErr", "java/lang/System.setProperties"})
    public static void sharedState() {
        refuse("replaces something that all simulated processes share");
    }

    @Hook(at = ENTRY, of = {"java/lang/Runtime.load0", "java/lang/Runtime.loadLibrary0"})
    public static void nativeLibrary(Runtime runtime, Class<?> caller, String library) {
        if (caller == null || !Server.loadsPrograms(caller.getClassLoader())) {
            return;
        }
        if (caller.getName().startsWith("org.rocksdb.")) {
            refuse("loads RocksDB, whose threads and files are native (in Kafka Streams, use stores in memory)");
        } else if (!Stacks.startsWithAny(caller.getName(), ClassPath.CODECS)) {
            refuse("loads the native library " + library);
        }
    }

    @Hook(at = ENTRY, of = "java/lang/foreign/Linker.nativeLinker", isOptional = true)
    public static void foreignFunction() {
        refuse("calls native code");
    }
}
