package logproof.clients;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;

/**
 * Sends requests that logproof has encoded. A line of its input has a number, a port, a timeout in ms, and the bytes.
 * It prints the number, with the bytes of the response if there is one.
 */
final class Observer extends Workload {
    private final Map<Integer, SocketChannel> channels = new HashMap<>();
    private Selector selector;
    private long deadline;

    @Override
    void run() {
        for (List<String> command : Programs.commands()) {
            int port = Integer.parseInt(command.get(1));
            deadline = System.currentTimeMillis() + Long.parseLong(command.get(2));
            byte[] request = HexFormat.of().parseHex(command.get(3));
            boolean wasConnected = channels.containsKey(port);
            String response = ask(port, request);
            if (response.isEmpty() && wasConnected && System.currentTimeMillis() < deadline) {
                response = ask(port, request); // the connection was to an earlier process
            }
            emit("answer", command.get(0), response);
        }
    }

    private String ask(int port, byte[] request) {
        try {
            SocketChannel channel = connect(port);
            for (ByteBuffer unsent = ByteBuffer.wrap(request); unsent.hasRemaining(); ) {
                channel.write(unsent);
            }
            int size = read(channel, Integer.BYTES).getInt(0);
            return HexFormat.of().formatHex(read(channel, size).array());
        } catch (IOException failure) {
            disconnect(port);
            return "";
        }
    }

    private SocketChannel connect(int port) throws IOException {
        if (selector == null) {
            selector = Selector.open();
        }
        if (!channels.containsKey(port)) {
            SocketChannel channel = SocketChannel.open();
            channels.put(port, channel);
            channel.configureBlocking(false);
            channel.connect(new InetSocketAddress("127.0.0.1", port));
            while (!channel.finishConnect()) {
                await(channel, SelectionKey.OP_CONNECT);
            }
        }
        return channels.get(port);
    }

    private void disconnect(int port) {
        try {
            channels.remove(port).close();
        } catch (IOException closed) {
            // the next request gets a new connection
        }
    }

    private ByteBuffer read(SocketChannel channel, int size) throws IOException {
        ByteBuffer buffer = ByteBuffer.allocate(size);
        while (buffer.hasRemaining()) {
            int count = channel.read(buffer);
            if (count < 0) {
                throw new IOException("the server has closed the connection");
            } else if (count == 0) {
                await(channel, SelectionKey.OP_READ);
            }
        }
        return buffer;
    }

    private void await(SocketChannel channel, int operation) throws IOException {
        long left = deadline - System.currentTimeMillis();
        if (left <= 0) {
            throw new IOException("the server does not respond");
        }
        SelectionKey key = channel.register(selector, operation);
        selector.select(left);
        selector.selectedKeys().clear();
        key.interestOps(0);
    }
}
