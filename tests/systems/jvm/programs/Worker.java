import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/** Copies `in` to `out`. Its argument is `right`, `compresses`, or the name of a mistake. */
public class Worker {
    static int starts;

    public static void main(String[] arguments) throws Exception {
        if (++starts > 1) throw new AssertionError("a static field has survived");
        String mode = arguments[0];
        String servers = System.getenv("KAFKA_BOOTSTRAP_SERVERS");
        Path folder = Path.of(System.getenv("LOGPROOF_DIRECTORY"));
        Map<String, Object> settings = Map.of("bootstrap.servers", servers, "group.id", "worker",
            "auto.offset.reset", "earliest", "max.poll.records", 2, "auto.commit.interval.ms", 100,
            "enable.auto.commit", mode.equals("new-consumer"), "group.protocol", mode.equals("new-consumer") ? "consumer" : "classic");
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        settings = Map.of("bootstrap.servers", servers, "compression.type", mode.equals("compresses") ? "snappy" : "none",
            "client.id", mode.equals("outlives-its-run") ? "x".repeat(Files.readString(Path.of(arguments[1])).length()) : "x");
        if (mode.equals("outlives-its-run")) Files.writeString(Path.of(arguments[1]), "x", StandardOpenOption.APPEND);
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        consumer.subscribe(List.of("in"));
        try {
            while (true) {
                var records = consumer.poll(Duration.ofSeconds(1));
                if (mode.equals("commits-first") && !records.isEmpty()) consumer.commitSync();
                for (var record : records) {
                    Thread.sleep(50);
                    Path mark = folder.resolve(record.partition() + "-" + record.offset());
                    if (mode.equals("marks-first")) {
                        if (Files.exists(mark)) continue;
                        if (arguments.length > 1) folder.resolve(mark.getFileName() + arguments[1]).toFile().mkdir();
                        Files.writeString(mark, "");
                        Files.writeString(folder.resolve("journal"), "");
                    }
                    producer.send(new ProducerRecord<>("out", record.key(), record.value())).get();
                }
                if (!mode.equals("new-consumer") && !records.isEmpty()) consumer.commitSync();
            }
        } catch (Exception error) {
            error.printStackTrace();
            System.exit(1);
        }
    }
}
