import java.time.Duration;
import java.util.*;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Member BOOTSTRAP TOPIC NAME [SETTING=VALUE...]: a consumer that prints its history, and ends with its input. */
public class Member implements ConsumerRebalanceListener {
    static String name;
    static String group;
    static KafkaConsumer<String, String> consumer;
    static final Map<TopicPartition, OffsetAndMetadata> done = new HashMap<>();

    static void print(String type, String function, String value, String more) {
        System.out.print(String.format("{\"process\":\"%s\",\"type\":\"%s\",\"f\":\"%s\",\"value\":%s,\"group\":\"%s\"%s}%n",
            name, type, function, value, group, more));
    }

    static String member() {
        var metadata = consumer.groupMetadata();
        return ",\"member\":\"%s\",\"generation\":%d".formatted(metadata.memberId(), metadata.generationId());
    }

    static String keys(Collection<TopicPartition> partitions) {
        return partitions.stream().map(partition -> "\"" + partition + "\"").collect(Collectors.joining(",", "[", "]"));
    }

    static void commit() {
        if (done.isEmpty()) return;
        String offsets = done.entrySet().stream().map(entry -> "\"" + entry.getKey() + "\":" + entry.getValue().offset())
            .collect(Collectors.joining(",", "{", "}"));
        print("invoke", "commit", offsets, "");
        try {
            consumer.commitSync(done);
            print("ok", "commit", offsets, "");
            done.clear();
        } catch (RuntimeException error) {
            print("info", "commit", offsets, "");
        }
    }

    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        print("ok", "assigned", keys(partitions), member());
    }

    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        commit();
        done.keySet().removeAll(partitions);
        print("ok", "revoked", keys(partitions), member());
    }

    public static void main(String[] arguments) throws Exception {
        group = arguments[1];
        name = arguments[2];
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", arguments[0], "group.id", group,
            "enable.auto.commit", "false", "auto.offset.reset", "earliest"));
        for (int index = 3; index < arguments.length; index++) {
            settings.put(arguments[index].split("=")[0], arguments[index].split("=")[1]);
        }
        consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        print("invoke", "subscribe", "[\"" + group + "\"]", "");
        consumer.subscribe(List.of(group), new Member());
        print("ok", "subscribe", "[\"" + group + "\"]", "");
        for (int round = 0; System.in.available() == 0; round++) {
            print("invoke", "poll", "[[\"poll\"]]", "");
            var records = consumer.poll(Duration.ofMillis(500));
            List<String> parts = new ArrayList<>();
            for (var partition : records.partitions()) {
                var own = records.records(partition);
                parts.add(own.stream().map(one -> "[" + one.offset() + "," + one.value() + "]")
                    .collect(Collectors.joining(",", "\"" + partition + "\":[", "]")));
                done.put(partition, new OffsetAndMetadata(own.get(own.size() - 1).offset() + 1));
            }
            print("ok", "poll", "[[\"poll\",{" + String.join(",", parts) + "}]]", "");
            if (round % 7 == 6) commit();
        }
        print("invoke", "close", "null", "");
        consumer.close();
        print("ok", "close", "null", "");
    }
}
