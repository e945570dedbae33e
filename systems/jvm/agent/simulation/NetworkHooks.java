package logproof.simulation;

import static logproof.simulation.Hook.Where.*;

import java.net.InetAddress;
import java.nio.channels.spi.SelectorProvider;

/** Channels and selectors come from the simulated network, and no name is looked up. */
public final class NetworkHooks {
    private NetworkHooks() {}

    @Hook(at = BODY, of = "java/nio/channels/spi/SelectorProvider.provider")
    public static SelectorProvider provider() {
        return Network.PROVIDER;
    }

    @Hook(at = BODY, of = "java/net/InetAddress.getLocalHost")
    public static InetAddress localHost() {
        return InetAddress.getLoopbackAddress();
    }

    @Hook(at = ENTRY, of = "java/net/InetAddress.getAllByName")
    public static void lookUp(String host) {
        boolean needsNoServer = host == null || host.matches("localhost|[0-9.]*|.*:.*");
        if (!needsNoServer) {
            Escapes.refuse("looks up the host " + host);
        }
    }
}
