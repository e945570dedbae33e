package logproof.clients;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** A consumer without a group. It reads the partitions that exist at its start, and shows what was visible when. */
final class Reader extends Workload {
    @Override
    void run() throws InterruptedException {
        List<TopicPartition> partitions = new ArrayList<>();
        for (String name : option("partitions").split(",")) {
            partitions.add(Programs.partition(name));
        }
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.assign(partitions);
        emit("assigned", -1, option("partitions").replace(',', ' '));
        while (!isStopping) {
            try {
                call("poll", () -> consumer.poll(Duration.ofSeconds(1)).forEach(record ->
                    emit("gets", record.topic() + "-" + record.partition(), record.offset(), record.value())));
            } catch (Failure printed) {
                // it goes on, as a member of a group does
            }
            pause();
        }
    }
}
