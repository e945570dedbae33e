package logproof.clients;

import java.time.Duration;
import java.util.Collection;
import java.util.List;
import org.apache.kafka.common.TopicPartition;

/**
 * A processor of a scenario. It waits until its input says `take-over`. After `retire`, it goes on as a zombie until
 * it is fenced, and then waits again. The other commands are `abort`, and `stall` with a time.
 */
final class ScenarioProcessor extends Pipeline {
    private volatile boolean isActive, mustAbort;
    private volatile long stallEndMs;

    @Override
    void run() throws InterruptedException {
        Thread input = new Thread(() -> Programs.commands().forEach(this::carryOut), "input");
        input.setDaemon(true);
        input.start();
        while (!isStopping) {
            if (isActive) {
                workWithNewProducer();
            }
            Thread.sleep(Long.parseLong(option("poll.ms")));
        }
    }

    private void carryOut(List<String> command) {
        switch (command.get(0)) {
            case "take-over" -> isActive = true;
            case "retire" -> isActive = false;
            case "abort" -> mustAbort = true;
            case "stall" -> stallEndMs = System.currentTimeMillis() + Long.parseLong(command.get(1));
            case "calm" -> stallEndMs = 0;
            default -> throw new IllegalArgumentException(command.get(0));
        }
    }

    @Override
    List<String> topics() {
        return List.of(option("topics").split(","));
    }

    @Override
    Duration awaitNextPoll() throws InterruptedException {
        pause();
        mustAbort = false;
        return Duration.ofMillis(Long.parseLong(option("poll.ms")));
    }

    /** As on the reference, the offsets follow only when the outputs are written. */
    @Override
    void awaitOutputs() throws InterruptedException {
        call("flush", producer::flush);
        pause();
    }

    @Override
    boolean happens(String name) {
        return name.equals("abort") && mustAbort;
    }

    @Override
    void pause() throws InterruptedException {
        while (System.currentTimeMillis() < stallEndMs) {
            Thread.sleep(Long.parseLong(option("poll.ms")));
        }
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        if (!partitions.isEmpty()) {
            emit("ready");
        }
    }
}
