package logproof.clients;

import java.time.Duration;
import java.util.*;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Carries out each line of its input in a thread of its own. A line is a verb, and entries NAME=VALUE. */
final class Operator extends Workload {
    private static final long READING_MS_MAX = 20_000;

    private Admin admin;

    @Override
    void run() {
        admin = Admin.create(settings);
        for (List<String> command : Programs.commands()) {
            Map<String, String> entries = new LinkedHashMap<>();
            command.stream().skip(1).map(word -> word.split("=", 2)).forEach(pair -> entries.put(pair[0], pair[1]));
            new Thread(() -> carryOutAndReport(command.get(0), entries), command.get(0)).start();
        }
    }

    private void carryOutAndReport(String verb, Map<String, String> entries) {
        try {
            carryOut(verb, entries);
            emit("done", verb);
        } catch (ExecutionException | InterruptedException | KafkaException error) {
            emit("done", verb, "with", describe(error instanceof ExecutionException ? error.getCause() : error));
        }
    }

    private void carryOut(String verb, Map<String, String> entries) throws ExecutionException, InterruptedException {
        switch (verb) {
            case "create" -> create(entries);
            case "recreate" -> recreate(entries);
            case "grow" -> {
                Map<String, NewPartitions> sizes = new HashMap<>();
                entries.forEach((topic, size) -> sizes.put(topic, NewPartitions.increaseTo(Integer.parseInt(size))));
                admin.createPartitions(sizes).all().get();
            }
            case "reassign" -> reassign(entries);
            case "elect" -> elect(entries);
            case "move" -> {
                reassign(entries);
                elect(entries);
            }
            case "delete" -> {
                Map<TopicPartition, RecordsToDelete> starts = new HashMap<>();
                entries.forEach((name, offset) ->
                    starts.put(Programs.partition(name), RecordsToDelete.beforeOffset(Long.parseLong(offset))));
                admin.deleteRecords(starts).all().get();
            }
            case "committed" -> admin.listConsumerGroupOffsets(entries.get("group")).partitionsToOffsetAndMetadata()
                .get().forEach((partition, offset) -> emit("finds", partition, offset == null ? 0 : offset.offset()));
            case "offsets" -> listOffsets(partitions(entries));
            case "read" -> read(entries);
            default -> throw new IllegalArgumentException(verb);
        }
    }

    private static List<TopicPartition> partitions(Map<String, String> entries) {
        return entries.keySet().stream().map(Programs::partition).toList();
    }

    private static List<Integer> brokers(String text) {
        return Arrays.stream(text.split(",")).map(Integer::valueOf).toList();
    }

    /** The entries are `topic`, `replicas` as in 1,2/2,3, and the settings of the topic. */
    private void create(Map<String, String> entries) throws ExecutionException, InterruptedException {
        Map<Integer, List<Integer>> assignment = new HashMap<>();
        for (String replicas : entries.remove("replicas").split("/")) {
            assignment.put(assignment.size(), brokers(replicas));
        }
        admin.createTopics(List.of(new NewTopic(entries.remove("topic"), assignment).configs(entries))).all().get();
    }

    /** Deletes a topic if it exists, creates it, and writes a record that no earlier topic of that name has had. */
    private void recreate(Map<String, String> entries) throws ExecutionException, InterruptedException {
        String topic = entries.get("topic");
        try {
            admin.deleteTopics(List.of(topic)).all().get();
        } catch (ExecutionException error) {
            if (!(error.getCause() instanceof UnknownTopicOrPartitionException)) {
                throw error;
            }
        }
        create(entries);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>(topic, "created at " + System.currentTimeMillis())).get();
        }
    }

    /** A partition without replicas has its reassignment cancelled. */
    private void reassign(Map<String, String> entries) throws ExecutionException, InterruptedException {
        Map<TopicPartition, Optional<NewPartitionReassignment>> targets = new HashMap<>();
        entries.forEach((name, replicas) -> targets.put(
            Programs.partition(name),
            replicas.isEmpty() ? Optional.empty() : Optional.of(new NewPartitionReassignment(brokers(replicas)))));
        admin.alterPartitionReassignments(targets).all().get();
    }

    private void elect(Map<String, String> entries) throws ExecutionException, InterruptedException {
        admin.electLeaders(ElectionType.PREFERRED, new HashSet<>(partitions(entries))).partitions().get();
    }

    /** Prints the log start offset, the last stable offset and the high watermark of each partition. */
    private void listOffsets(List<TopicPartition> partitions) throws ExecutionException, InterruptedException {
        var starts = offsets(partitions, OffsetSpec.earliest(), IsolationLevel.READ_UNCOMMITTED);
        var stable = offsets(partitions, OffsetSpec.latest(), IsolationLevel.READ_COMMITTED);
        var ends = offsets(partitions, OffsetSpec.latest(), IsolationLevel.READ_UNCOMMITTED);
        for (TopicPartition key : partitions) {
            emit("finds", key, starts.get(key).offset(), stable.get(key).offset(), ends.get(key).offset());
        }
    }

    private Map<TopicPartition, ListOffsetsResult.ListOffsetsResultInfo> offsets(
            List<TopicPartition> partitions, OffsetSpec kind, IsolationLevel level)
            throws ExecutionException, InterruptedException {
        Map<TopicPartition, OffsetSpec> wanted = new HashMap<>();
        partitions.forEach(partition -> wanted.put(partition, kind));
        return admin.listOffsets(wanted, new ListOffsetsOptions(level)).all().get();
    }

    /** Prints the committed records of each partition, up to the given offset at least. */
    private void read(Map<String, String> ends) {
        long deadline = System.currentTimeMillis() + READING_MS_MAX;
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(partitions(ends));
            for (TopicPartition partition : partitions(ends)) {
                while (consumer.position(partition) < Long.parseLong(ends.get(partition.toString()))) {
                    if (System.currentTimeMillis() > deadline) {
                        throw new TimeoutException(partition + " stays at offset " + consumer.position(partition));
                    }
                    for (var record : consumer.poll(Duration.ofMillis(100))) {
                        String name = record.topic() + "-" + record.partition();
                        emit("finds", name, record.offset(), record.key(), record.value());
                    }
                }
            }
        }
    }
}
