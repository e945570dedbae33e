package logproof.clients;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Copies each record to the topic `out` exactly once (KIP-447). After an abort, it goes back to the batch's start. */
class Pipeline extends TransactionalWriter implements ConsumerRebalanceListener {
    private static final TopicPartition OUTPUT = new TopicPartition("out", 0);

    @Override
    void work() throws InterruptedException {
        settings.put("enable.auto.commit", "false");
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        try {
            consumer.subscribe(topics(), this);
            while (!isStopping) {
                List<ConsumerRecord<String, String>> records = new ArrayList<>();
                Duration timeout = awaitNextPoll();
                call("poll", () -> consumer.poll(timeout).forEach(records::add));
                if (!records.isEmpty()) {
                    copy(records, consumer);
                }
            }
        } finally {
            call("close", consumer::close);
        }
    }

    List<String> topics() {
        return List.of("a", "b");
    }

    /** Returns the timeout of that poll. */
    Duration awaitNextPoll() throws InterruptedException {
        return Duration.ofSeconds(1);
    }

    void awaitOutputs() throws InterruptedException {
        pause();
    }

    /** With a listener, the consumer gives up partitions only in `poll`. No transaction is open then. */
    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {}

    private void copy(List<ConsumerRecord<String, String>> records, KafkaConsumer<String, String> consumer)
            throws InterruptedException {
        Map<TopicPartition, Long> starts = new HashMap<>();
        Map<TopicPartition, OffsetAndMetadata> ends = new HashMap<>();
        for (var record : records) {
            TopicPartition partition = new TopicPartition(record.topic(), record.partition());
            starts.putIfAbsent(partition, record.offset());
            ends.put(partition, offsetAfter(record));
        }
        boolean isCommitted = transact(() -> {
            for (var record : records) {
                send(OUTPUT, record.value());
            }
            awaitOutputs();
            callUntilDone(
                "sendOffsetsToTransaction", () -> producer.sendOffsetsToTransaction(ends, consumer.groupMetadata()));
        });
        if (!isCommitted) {
            call("seek", () -> starts.forEach(consumer::seek));
        }
    }
}
