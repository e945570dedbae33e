import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Scanner;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Members of a consumer group, each an Apache Kafka consumer in a thread of its own. They commit what they have read
 * when they give up a partition. Reads commands from its input, one a line:
 *
 * "start NAME PROTOCOL" starts a member with the group protocol "classic", which rebalances cooperatively, or "consumer".
 * "delay NAME" also starts a classic member, which gives up no partition before "proceed NAME".
 * "match NAME PATTERN" lets a member subscribe to a pattern in place of the topic. The first such command precedes its start.
 * With "static" as the last word, the name of the member is also its group.instance.id.
 *
 * Says in order what happens: "NAME takes PARTITION", "NAME reads PARTITION OFFSET", "NAME must give up PARTITION",
 * "NAME commits PARTITION OFFSET", "NAME can't commit EXCEPTION", "NAME gives up PARTITION".
 *
 * Arguments: bootstrap servers, topic, group.
 */
public class GroupMembers {
    private static final Map<String, CountDownLatch> DELAYED = new ConcurrentHashMap<>();
    private static final Map<String, String> NEW_PATTERNS = new ConcurrentHashMap<>();

    public static void main(String[] arguments) {
        try (Scanner input = new Scanner(System.in)) {
            while (input.hasNextLine()) {
                String[] command = input.nextLine().split(" ");
                String name = command[1];
                if (command[0].equals("proceed")) {
                    DELAYED.get(name).countDown();
                    continue;
                }
                if (command[0].equals("match")) {
                    NEW_PATTERNS.put(name, command[2]);
                    continue;
                }
                boolean isDelayed = command[0].equals("delay");
                DELAYED.put(name, new CountDownLatch(isDelayed ? 1 : 0));
                String protocol = isDelayed ? "classic" : command[2];
                boolean isStatic = command[command.length - 1].equals("static");
                Thread member = new Thread(() -> consume(name, protocol, isStatic, arguments));
                member.setDaemon(true);
                member.start();
            }
        }
    }

    private static void consume(String name, String protocol, boolean isStatic, String[] arguments) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", arguments[0]);
        settings.put("group.id", arguments[2]);
        settings.put("client.id", name);
        settings.put("group.protocol", protocol);
        if (protocol.equals("classic")) {
            settings.put("partition.assignment.strategy", CooperativeStickyAssignor.class.getName());
        }
        settings.put("key.deserializer", StringDeserializer.class.getName());
        settings.put("value.deserializer", StringDeserializer.class.getName());
        settings.put("auto.offset.reset", "earliest");
        settings.put("enable.auto.commit", "false");
        if (isStatic) {
            settings.put("group.instance.id", name);
        }
        try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(settings)) {
            Listener listener = new Listener(name, consumer);
            if (!NEW_PATTERNS.containsKey(name)) {
                consumer.subscribe(List.of(arguments[1]), listener);
            }
            while (true) {
                String pattern = NEW_PATTERNS.remove(name);
                if (pattern != null) {
                    subscribe(consumer, pattern, listener);
                }
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(100))) {
                    System.out.println(name + " reads " + record.partition() + " " + record.offset());
                }
            }
        }
    }

    /** By reflection, since this file must also compile for the versions before 4.0. */
    private static void subscribe(KafkaConsumer<String, String> consumer, String pattern, Listener listener) {
        try {
            Class<?> type = Class.forName("org.apache.kafka.clients.consumer.SubscriptionPattern");
            var subscribe = KafkaConsumer.class.getMethod("subscribe", type, ConsumerRebalanceListener.class);
            subscribe.invoke(consumer, type.getConstructor(String.class).newInstance(pattern), listener);
        } catch (ReflectiveOperationException error) {
            throw new IllegalStateException(error);
        }
    }

    private record Listener(String name, KafkaConsumer<String, String> consumer) implements ConsumerRebalanceListener {
        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            partitions.forEach(each -> System.out.println(name + " takes " + each.partition()));
        }

        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
            partitions.forEach(each -> System.out.println(name + " must give up " + each.partition()));
            try {
                DELAYED.get(name).await();
            } catch (InterruptedException error) {
                throw new IllegalStateException(error);
            }
            for (TopicPartition each : partitions) {
                try {
                    long position = consumer.position(each);
                    consumer.commitSync(Map.of(each, new OffsetAndMetadata(position)));
                    System.out.println(name + " commits " + each.partition() + " " + position);
                } catch (KafkaException error) {
                    System.out.println(name + " can't commit " + error.getClass().getSimpleName());
                }
                System.out.println(name + " gives up " + each.partition());
            }
        }
    }
}
