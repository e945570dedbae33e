package logproof.clients;

import java.util.List;

/** The producer of a scenario. A line of its input has `send`, a partition, a message's number, and maybe a key. */
final class ScenarioProducer extends Writer {
    /** Without it, a batch that is allocated for one record has room for a second one. */
    private static final String PADDING = " ".repeat(8);

    @Override
    void run() throws InterruptedException {
        openProducer();
        for (String topic : option("topics").split(",")) {
            callUntilDone("partitionsFor", () -> producer.partitionsFor(topic));
        }
        emit("ready");
        for (List<String> command : Programs.commands()) {
            if (!command.get(0).equals("send")) {
                break;
            }
            String name = settings.get("client.id") + "." + command.get(2);
            send(Programs.partition(command.get(1)), command.size() > 3 ? command.get(3) : null, name, name + PADDING);
        }
        closeProducer();
    }
}
