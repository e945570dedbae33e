package logproof.simulation;

import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.Map;
import java.util.Set;

/** Shows logproof the bytes of messages, and stops messages just before they arrive. */
final class Tap {
    /** A request and its response. */
    record Exchange(long number, int apiKey, int version) {}

    record Message(Exchange exchange, boolean isResponse, Host from, Host to, byte[] bytes) {}

    /** With these API keys, a request is reported when it has arrived, and a response when it is sent. */
    Set<Integer> reportedKeys = new HashSet<>();
    /** With these API keys, a message stops the world, and waits until logproof admits or loses it. */
    Set<Integer> interceptedKeys = new HashSet<>();
    /** The connection in which a message waits, by the number of its exchange. */
    final Map<Long, Link> waiting = new HashMap<>();
    long exchanges;
    private final World world;

    Tap(World world) {
        this.world = world;
    }

    void report(Message message) {
        if (reportedKeys.contains(message.exchange.apiKey)) {
            show("message", message);
        }
    }

    void reportArrival(Message response) {
        if (reportedKeys.contains(response.exchange.apiKey)) {
            world.report("arrived " + response.to.name + " " + response.exchange.number);
        }
    }

    boolean intercept(Message message, Link link) {
        if (!interceptedKeys.contains(message.exchange.apiKey)) {
            return false;
        }
        waiting.put(message.exchange.number, link);
        show("intercepted", message);
        world.mustStop = true;
        return true;
    }

    private void show(String kind, Message message) {
        Exchange exchange = message.exchange;
        world.report(kind + " " + message.from.name + " " + message.to.name
            + (message.isResponse ? " response " : " request ") + exchange.number + " " + exchange.apiKey + " "
            + exchange.version + " " + HexFormat.of().formatHex(message.bytes));
    }
}
