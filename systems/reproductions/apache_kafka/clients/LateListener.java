// A consumer that subscribes to a second topic, and then does not poll for too long. Another one takes that topic.
// It prints how many of their listeners have the partition of the second topic once the group is stable.
// java LateListener.java SERVERS TOPIC SECOND_TOPIC classic|consumer

import java.time.Duration;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

public class LateListener implements ConsumerRebalanceListener {
    /** It is longer than two heartbeats, so that the assignment arrives while the consumer is still a member. */
    static final int POLL_INTERVAL_MS = 14_000;
    static final int LATE_MS = 4_000, SETTLING_POLLS = 75;
    static final Duration POLL = Duration.ofMillis(200);

    final Set<TopicPartition> owned = new HashSet<>();
    final KafkaConsumer<String, String> consumer;

    LateListener(Map<String, Object> settings) {
        consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        owned.addAll(partitions);
    }

    /** By default, `onPartitionsLost` calls this too. */
    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        owned.removeAll(partitions);
    }

    void join(String topic) {
        consumer.subscribe(List.of(topic), this);
        while (owned.isEmpty()) {
            consumer.poll(POLL);
        }
    }

    public static void main(String[] arguments) throws Exception {
        String topic = arguments[1];
        String secondTopic = arguments[2];
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", arguments[0],
            "group.id", topic,
            "group.protocol", arguments[3],
            "enable.auto.commit", false,
            "max.poll.interval.ms", POLL_INTERVAL_MS);
        LateListener late = new LateListener(settings);
        late.join(topic);
        late.consumer.subscribe(List.of(topic, secondTopic), late);
        late.consumer.poll(Duration.ZERO);
        Thread.sleep(POLL_INTERVAL_MS + LATE_MS);

        LateListener other = new LateListener(settings);
        other.join(secondTopic);
        late.consumer.subscribe(List.of(topic), late);
        for (int polls = 0; polls < SETTLING_POLLS; polls++) {
            late.consumer.poll(POLL);
            other.consumer.poll(POLL);
        }
        TopicPartition partition = new TopicPartition(secondTopic, 0);
        System.out.println(List.of(late, other).stream().filter(one -> one.owned.contains(partition)).count());
        Runtime.getRuntime().halt(0);
    }
}
