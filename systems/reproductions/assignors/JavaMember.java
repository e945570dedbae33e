import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.RangeAssignor;
import org.apache.kafka.clients.consumer.StickyAssignor;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** A consumer of Apache Kafka as a member; members.py describes its arguments, input and output. */
public class JavaMember implements ConsumerRebalanceListener {
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        partitions.forEach(partition -> System.out.println("takes " + partition));
    }

    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        partitions.forEach(partition -> System.out.println("releases " + partition));
    }

    public static void main(String[] arguments) throws IOException, InterruptedException {
        Class<?> assignor = switch (arguments[2]) {
            case "sticky" -> StickyAssignor.class;
            case "cooperative-sticky" -> CooperativeStickyAssignor.class;
            default -> RangeAssignor.class;
        };
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", arguments[0],
            "group.id", arguments[1],
            "client.id", System.getenv("MEMBER"), // member ids begin with it, and their order matters
            "client.rack", System.getenv("RACK"),
            "partition.assignment.strategy", assignor.getName(),
            "enable.auto.commit", false,
            "heartbeat.interval.ms", 500);
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        var input = new BufferedReader(new InputStreamReader(System.in));
        System.out.println("ready");
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            List<String> words = List.of(line.split(" "));
            String command = words.get(0);
            if (command.equals("subscribe")) {
                consumer.subscribe(words.subList(1, words.size()), new JavaMember());
            } else if (command.equals("unsubscribe")) {
                consumer.unsubscribe();
            }
            System.out.println("done");
            while ((command.equals("subscribe") || command.equals("resume")) && !input.ready()) {
                try {
                    consumer.poll(Duration.ofMillis(200));
                } catch (RuntimeException error) {
                    System.out.println("fails " + error.getClass().getSimpleName() + " at " + error.getStackTrace()[0]);
                    Thread.sleep(1000);
                }
            }
        }
    }
}
