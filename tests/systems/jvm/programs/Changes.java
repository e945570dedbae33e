import static java.nio.file.StandardOpenOption.*;

import java.io.*;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.*;
import java.nio.file.*;

/** Connects to a broker, and then changes a folder in each way. It prints the name of each change when that is done. */
public class Changes {
    interface Work { void run() throws Exception; }

    static void change(String name, Work work) throws Exception {
        work.run();
        System.out.println(name);
    }

    public static void main(String[] arguments) throws Exception {
        Path folder = Files.createTempDirectory(Path.of(arguments[0]), "changes");
        Path old = Files.writeString(folder.resolve("old"), "x");
        var stream = new FileOutputStream(folder.resolve("stream").toFile());
        var random = new RandomAccessFile(folder.resolve("random").toFile(), "rw");
        var channel = FileChannel.open(folder.resolve("channel"), CREATE, WRITE);
        SocketChannel socket = SocketChannel.open();
        socket.configureBlocking(false);
        socket.connect(new InetSocketAddress("127.0.0.1", Integer.parseInt(System.getenv("PORT"))));
        socket.finishConnect();
        Thread.sleep(1000);

        change("createNewFile", () -> folder.resolve("new").toFile().createNewFile());
        change("mkdir", () -> folder.resolve("a").toFile().mkdir());
        Files.createDirectories(folder.resolve("a")); // no change
        change("createDirectories", () -> Files.createDirectories(folder.resolve("b")));
        change("createTempFile", () -> File.createTempFile("any", null, folder.toFile()));
        change("createLink", () -> Files.createLink(folder.resolve("hard"), old));
        change("createSymbolicLink", () -> Files.createSymbolicLink(folder.resolve("soft"), old));
        change("copy", () -> Files.copy(old, folder.resolve("copy")));
        change("setLastModified", () -> old.toFile().setLastModified(1000));
        new RandomAccessFile(old.toFile(), "r").close(); // no change
        change("RandomAccessFile", () -> new RandomAccessFile(folder.resolve("other").toFile(), "rw").close());
        change("writeString", () -> Files.writeString(old, "y"));
        change("write to a stream", () -> stream.write(1));
        change("writeLong", () -> random.writeLong(1));
        change("write after seek", () -> { random.seek(0); random.writeBytes("z"); });
        change("setLength", () -> random.setLength(1));
        change("write to a channel", () -> channel.write(ByteBuffer.allocate(4)));
        change("write at a position", () -> channel.write(ByteBuffer.allocate(1), 0));
        change("truncate", () -> channel.truncate(1));
        change("move", () -> Files.move(old, folder.resolve("moved")));
        change("delete", () -> Files.delete(folder.resolve("moved")));
    }
}
