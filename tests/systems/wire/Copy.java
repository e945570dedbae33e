import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/** Copies two records from `in` to `out` in transactions, each after an attempt that is aborted. */
public class Copy {
    public static void main(String[] arguments) throws Exception {
        Map<String, Object> reading = Map.of("bootstrap.servers", arguments[0], "group.id", "java",
            "group.protocol", arguments[1], "auto.offset.reset", "earliest", "enable.auto.commit", false,
            "max.poll.records", 1);
        Map<String, Object> writing = Map.of("bootstrap.servers", arguments[0], "transactional.id", "java");
        try (var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer());
             var producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            consumer.subscribe(List.of("in"));
            for (int copied = 0; copied < 2; ) {
                var records = consumer.poll(Duration.ofMillis(100));
                for (var record : records) {
                    for (boolean commits : List.of(false, true)) {
                        producer.beginTransaction();
                        producer.send(new ProducerRecord<>("out", record.value())).get();
                        producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
                        if (commits) producer.commitTransaction(); else producer.abortTransaction();
                    }
                    copied++;
                }
            }
        }
    }
}
