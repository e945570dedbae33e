// A consumer that processes all records of a poll before it polls again, and crashes in the middle of that work.
// It prints the first record that it has not processed, and then the first one of those that its successor gets.
// java SlowConsumer.java SERVERS TOPIC classic|consumer automatic|manual

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class SlowConsumer {
    static final int RECORDS = 100_000;
    static final long WORK_MS = 500;
    /** If no commit is early, the consumer crashes after so many commits. */
    static final int COMMITS = 15;

    static void fill(String servers, String topic) {
        Map<String, Object> settings = Map.of("bootstrap.servers", servers);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (int number = 0; number < RECORDS; number++) {
                producer.send(new ProducerRecord<>(topic, String.valueOf(number)));
            }
        }
    }

    static long committed(Admin admin, TopicPartition partition) throws Exception {
        var offsets = admin.listConsumerGroupOffsets(partition.topic()).partitionsToOffsetAndMetadata().get();
        OffsetAndMetadata offset = offsets.get(partition);
        return offset == null ? 0 : offset.offset();
    }

    /** Returns the first record that is not processed. The consumer is neither polled again nor closed. */
    static long workUntilCrash(KafkaConsumer<String, String> consumer, Admin admin, String topic, boolean isManual)
            throws Exception {
        consumer.subscribe(List.of(topic));
        long lastCommitted = 0;
        int commits = 0;
        while (true) {
            ConsumerRecords<String, String> records = consumer.poll(Duration.ofSeconds(1));
            if (records.isEmpty()) {
                continue;
            }
            long first = records.iterator().next().offset();
            Thread.sleep(WORK_MS);
            long committed = committed(admin, new TopicPartition(topic, 0));
            if (committed != lastCommitted) {
                lastCommitted = committed;
                commits++;
            }
            if (committed > first || commits == COMMITS) {
                return first;
            }
            if (isManual) {
                consumer.commitSync();
            }
        }
    }

    /** The successor assigns the partition to itself, so that it need not wait for the end of a session. */
    static long firstRecordFrom(long offset, KafkaConsumer<String, String> successor, String topic) {
        successor.assign(List.of(new TopicPartition(topic, 0)));
        while (true) {
            for (var record : successor.poll(Duration.ofSeconds(1))) {
                if (record.offset() >= offset) {
                    return record.offset();
                }
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        String servers = arguments[0];
        String topic = arguments[1];
        boolean isManual = arguments[3].equals("manual");
        fill(servers, topic);
        Map<String, Object> settings = new HashMap<>();
        settings.put("bootstrap.servers", servers);
        Admin admin = Admin.create(settings);
        settings.put("group.id", topic);
        settings.put("group.protocol", arguments[2]);
        settings.put("auto.offset.reset", "earliest");
        settings.put("enable.auto.commit", !isManual);
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        long unprocessed = workUntilCrash(consumer, admin, topic, isManual);
        settings.put("enable.auto.commit", false);
        var successor = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        System.out.println(unprocessed + " " + firstRecordFrom(unprocessed, successor, topic));
        Runtime.getRuntime().halt(0);
    }
}
