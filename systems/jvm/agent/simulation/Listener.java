package logproof.simulation;

import java.io.IOException;
import java.net.*;
import java.nio.channels.SelectionKey;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Set;

/** A non-blocking server socket. All hosts have the loopback address, so the port tells them apart. */
final class Listener extends ServerSocketChannel implements SimulatedSelector.Source {
    final Host host;
    final Deque<Link> backlog = new ArrayDeque<>();
    private InetSocketAddress address;

    Listener(Host host) {
        super(Network.PROVIDER);
        this.host = host;
    }

    @Override
    public ServerSocketChannel bind(SocketAddress local, int queue) throws BindException {
        int port = ((InetSocketAddress) local).getPort();
        if (host.world.listeners.putIfAbsent(port, this) != null) {
            throw new BindException("Address already in use");
        }
        address = (InetSocketAddress) local;
        host.world.hostsOfPorts.put(port, host);
        host.listeners.add(this);
        return this;
    }

    void stop() {
        if (host.listeners.remove(this)) {
            host.world.listeners.remove(address.getPort());
            backlog.forEach(Link::hangUp);
        }
    }

    @Override public SocketChannel accept() { return backlog.poll(); }
    @Override public int readyOperations() { return backlog.isEmpty() ? 0 : SelectionKey.OP_ACCEPT; }
    @Override public long writableAt() { return 0; }
    @Override protected void implCloseSelectableChannel() { stop(); }
    @Override protected void implConfigureBlocking(boolean blocks) { }
    @Override public SocketAddress getLocalAddress() { return address; }
    @Override public <T> ServerSocketChannel setOption(SocketOption<T> option, T value) { return this; }
    @Override public <T> T getOption(SocketOption<T> option) { return null; }
    @Override public Set<SocketOption<?>> supportedOptions() { return Set.of(); }

    @Override
    public ServerSocket socket() {
        try {
            return new ServerSocket() {
                @Override public void bind(SocketAddress to, int queue) throws IOException { Listener.this.bind(to); }
                @Override public int getLocalPort() { return address == null ? -1 : address.getPort(); }
                @Override public SocketAddress getLocalSocketAddress() { return address; }
                @Override public void setReceiveBufferSize(int size) { }
                @Override public void setReuseAddress(boolean isOn) { }
            };
        } catch (IOException unbound) {
            throw new AssertionError(unbound);
        }
    }
}
