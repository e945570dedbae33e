// A consumer that is woken up as a rebalance begins, and then goes on polling.
// It prints how many records it gets of the one that is sent afterwards.
// java WokenConsumer.java SERVERS TOPIC woken|undisturbed RangeAssignor|CooperativeStickyAssignor

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class WokenConsumer {
    static final int PATIENCE_SECONDS = 30;

    /** Polls until a record comes, or its patience is over. Returns how many have come. */
    static int awaitRecords(KafkaConsumer<String, String> consumer) {
        for (int second = 0; second < PATIENCE_SECONDS; second++) {
            int count = consumer.poll(Duration.ofSeconds(1)).count();
            if (count > 0) {
                return count;
            }
        }
        return 0;
    }

    /** The callback of a commit runs just before the rebalance, which gives `wakeup` its moment without a race. */
    static void rebalance(KafkaConsumer<String, String> consumer, boolean isWoken) {
        int generation = consumer.groupMetadata().generationId();
        if (isWoken) {
            consumer.commitAsync(Map.of(), (offsets, error) -> consumer.wakeup());
        }
        consumer.enforceRebalance();
        while (consumer.groupMetadata().generationId() == generation) {
            try {
                consumer.poll(Duration.ofSeconds(1));
            } catch (WakeupException woken) {
                // the application goes on
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        String topic = arguments[1];
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", arguments[0],
            "group.id", topic,
            "auto.offset.reset", "earliest",
            "partition.assignment.strategy", "org.apache.kafka.clients.consumer." + arguments[3]);
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        producer.send(new ProducerRecord<>(topic, "before")).get();
        if (awaitRecords(consumer) == 0) {
            throw new IllegalStateException("the consumer has not got the first record");
        }
        rebalance(consumer, arguments[2].equals("woken"));
        producer.send(new ProducerRecord<>(topic, "after")).get();
        System.out.println(awaitRecords(consumer));
        Runtime.getRuntime().halt(0);
    }
}
