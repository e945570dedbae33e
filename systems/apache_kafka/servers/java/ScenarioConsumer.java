package logproof.clients;

import java.time.Duration;
import java.util.*;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * A consumer of a scenario, with or without a group. It carries out the lines of its input between two polls.
 *
 * <p>The option `commit` is `auto`, `before` or `after` the processing, or `never`.
 */
final class ScenarioConsumer extends Workload implements ConsumerRebalanceListener {
    private final Queue<List<String>> commands = new ConcurrentLinkedQueue<>();
    private KafkaConsumer<String, String> consumer;
    private boolean hasNewPositions, areFaultsOver;
    private long nextCommitAtMs;

    @Override
    void run() throws InterruptedException {
        Thread input = new Thread(() -> Programs.commands().forEach(commands::add), "input");
        input.setDaemon(true);
        input.start();
        consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        try {
            subscribe();
            while (!isStopping) {
                takeStep();
            }
        } finally {
            emit("closes");
            call("close", consumer::close);
            emit("closed");
        }
    }

    private void subscribe() {
        if (settings.containsKey("group.instance.id")) {
            emit("starts", settings.get("group.instance.id"));
            emit("has-joined-anew");
        }
        if (settings.containsKey("group.id")) {
            consumer.subscribe(List.of(option("topics").split(",")), this);
        } else {
            consumer.assign(Arrays.stream(option("partitions").split(",")).map(Programs::partition).toList());
            emit("assigned", -1, namesOf(consumer.assignment()));
        }
    }

    /** The application goes on after any exception, unless another process has its instance id. */
    private void takeStep() throws InterruptedException {
        try {
            while (!commands.isEmpty()) {
                carryOut(commands.remove());
            }
            commitIfDue();
            poll();
        } catch (Failure failure) {
            if (describe(failure).contains("InstanceIdException")) {
                throw failure;
            }
            Thread.sleep(number("poll.ms"));
        }
    }

    private void carryOut(List<String> command) throws InterruptedException {
        switch (command.get(0)) {
            case "stall" -> Thread.sleep(Long.parseLong(command.get(1)));
            case "calm" -> areFaultsOver = true;
            default -> throw new IllegalArgumentException(command.get(0));
        }
    }

    private long number(String name) {
        return Long.parseLong(option(name));
    }

    /** For the judge, `processed` says that a commit may cover the records. `handles` is the work itself. */
    private void poll() throws InterruptedException {
        List<ConsumerRecord<String, String>> records = new ArrayList<>();
        call("poll", () -> consumer.poll(Duration.ofMillis(number("poll.ms"))).forEach(records::add));
        records.forEach(record -> emit("gets", partitionOf(record), record.offset(), record.value()));
        if (records.isEmpty() || !settings.containsKey("group.id")) {
            return;
        }
        hasNewPositions = true;
        if (option("commit").equals("before")) {
            emit("processed");
            commitOrRewind(records);
        }
        Thread.sleep(number("processing.ms"));
        records.forEach(record -> emit("handles", record.value()));
        emit("processed");
    }

    private static TopicPartition partitionOf(ConsumerRecord<?, ?> record) {
        return new TopicPartition(record.topic(), record.partition());
    }

    // -- commits of the application

    private boolean commitsItself() {
        return List.of("before", "after").contains(option("commit"))
            || (areFaultsOver && option("commit").equals("never"));
    }

    private void commitIfDue() throws InterruptedException {
        if (!commitsItself() || System.currentTimeMillis() < nextCommitAtMs) {
            return;
        }
        nextCommitAtMs = System.currentTimeMillis() + number("commit.ms");
        if (hasNewPositions || areFaultsOver || option("commits.old").equals("true")) {
            commit();
        }
    }

    private void commit() throws InterruptedException {
        call("commitSync", consumer::commitSync);
        hasNewPositions = false;
    }

    private void commitOrRewind(List<ConsumerRecord<String, String>> records) throws InterruptedException {
        Map<TopicPartition, OffsetAndMetadata> ends = new LinkedHashMap<>();
        records.forEach(record -> ends.put(partitionOf(record), offsetAfter(record)));
        try {
            call("commitSync", () -> consumer.commitSync(ends));
            hasNewPositions = false;
        } catch (Failure failure) {
            for (var record : records) {
                TopicPartition partition = partitionOf(record);
                if (ends.remove(partition) != null && consumer.assignment().contains(partition)) {
                    consumer.seek(partition, record.offset());
                    emit("seeks", partition, record.offset());
                }
            }
            throw failure;
        }
    }

    // -- its partitions

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        emit("assigned", consumer.groupMetadata().generationId(), namesOf(partitions));
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        try {
            if (commitsItself() && hasNewPositions) {
                commit();
            }
        } catch (Failure | InterruptedException printed) {
            // the next owner repeats the records
        }
        emit("revoked", namesOf(partitions));
    }

    @Override
    public void onPartitionsLost(Collection<TopicPartition> partitions) {
        emit("lost", namesOf(partitions));
    }

    private static String namesOf(Collection<TopicPartition> partitions) {
        return String.join(" ", partitions.stream().map(TopicPartition::toString).sorted().toList());
    }
}
