package logproof.simulation;

import static java.nio.ByteOrder.LITTLE_ENDIAN;

import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.List;

/** The messages between logproof and a process. systems/applications/simulated/channel.py has their format. */
final class Channel {
    /** They are numbered from 1. */
    enum Kind {
        START, CONNECT, DATA, RESET, CLOSED_PORTS, TERMINATE, PLACES, MODULES, EXIT, DOUBT, TIMER, LOCAL_WRITE,
        KILL_AT_WRITE, OUTPUT
    }

    record Item(Kind kind, int number, byte[] data) {}

    record Message(long nanos, List<Item> items) {}

    static final byte[] NOTHING = {};
    private static final int HEADER_BYTES = 12, ITEM_BYTES = 9;
    private static final double NANOS_PER_SECOND = 1e9;

    private final SocketChannel socket;
    private final ByteArrayOutputStream unsent = new ByteArrayOutputStream();

    Channel(SocketChannel socket) {
        this.socket = socket;
    }

    private static ByteBuffer buffer(int size) {
        return ByteBuffer.allocate(size).order(LITTLE_ENDIAN);
    }

    /** Adds an item to the next message. */
    void add(Kind kind, int number, byte[] data) {
        byte code = (byte) (kind.ordinal() + 1);
        unsent.writeBytes(buffer(ITEM_BYTES).put(code).putInt(number).putInt(data.length).array());
        unsent.writeBytes(data);
    }

    void send(long deadline) throws IOException {
        double seconds = deadline == Task.NEVER ? Double.POSITIVE_INFINITY : deadline / NANOS_PER_SECOND;
        int size = HEADER_BYTES + unsent.size();
        ByteBuffer message = buffer(size).putInt(size).putDouble(seconds).put(unsent.toByteArray()).flip();
        unsent.reset();
        while (message.hasRemaining()) {
            socket.write(message);
        }
    }

    Message receive() throws IOException {
        ByteBuffer header = read(HEADER_BYTES);
        ByteBuffer body = read(header.getInt() - HEADER_BYTES);
        List<Item> items = new ArrayList<>();
        while (body.hasRemaining()) {
            Kind kind = Kind.values()[body.get() - 1];
            int number = body.getInt();
            byte[] data = new byte[body.getInt()];
            body.get(data);
            items.add(new Item(kind, number, data));
        }
        return new Message((long) Math.ceil(header.getDouble() * NANOS_PER_SECOND), items);
    }

    private ByteBuffer read(int size) throws IOException {
        ByteBuffer bytes = buffer(size);
        while (bytes.hasRemaining()) {
            if (socket.read(bytes) < 0) {
                throw new EOFException();
            }
        }
        return bytes.flip();
    }
}
