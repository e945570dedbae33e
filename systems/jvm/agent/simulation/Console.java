package logproof.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.util.ArrayDeque;
import java.util.Deque;
import logproof.simulation.Channel.Kind;

/** The input and the output of a process in a {@link World}. */
final class Console {
    private final Host host;
    private final ByteArrayOutputStream line = new ByteArrayOutputStream();
    private final Deque<Byte> unread = new ArrayDeque<>();

    Console(Host host) {
        this.host = host;
    }

    void type(String text) {
        for (byte value : (text + "\n").getBytes(UTF_8)) {
            unread.add(value);
        }
    }

    void report(Kind kind, int number, byte[] data) {
        switch (kind) {
            case OUTPUT -> print(data);
            case EXIT -> host.world.note("exit", host, String.valueOf(number));
            case DOUBT -> host.world.note("doubt", host, new String(data, UTF_8).replace('\n', ' '));
            case KILL_AT_WRITE -> host.world.note("killed", host, new String(data, UTF_8));
            default -> { }
        }
    }

    private void print(byte[] data) {
        int start = 0;
        for (int end = 0; end < data.length; end++) {
            if (data[end] == '\n') {
                line.write(data, start, end - start);
                host.world.note("output", host, line.toString(UTF_8));
                line.reset();
                start = end + 1;
            }
        }
        line.write(data, start, data.length - start);
    }

    /** Stands for System.in. It never ends. */
    static final class Input extends InputStream {
        private static Deque<Byte> unread() {
            return Host.current().console.unread;
        }

        @Override
        public int available() {
            return unread().size();
        }

        @Override
        public int read() {
            Deque<Byte> unread = unread();
            if (unread.isEmpty()) {
                Task.current().block(Task.NEVER, () -> !unread.isEmpty());
            }
            return Byte.toUnsignedInt(unread.poll());
        }

        @Override
        public int read(byte[] bytes, int from, int size) {
            int count = 0;
            while (count < size && (count == 0 || available() > 0)) {
                bytes[from + count++] = (byte) read();
            }
            return count;
        }
    }
}
