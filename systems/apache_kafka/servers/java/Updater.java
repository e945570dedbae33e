package logproof.clients;

import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;

/** Gives compaction something to remove: it overwrites and deletes a few keys, one write at a time. */
final class Updater extends Writer {
    private static final int KEYS = 3, DELETES_ONCE_IN = 4;

    @Override
    void run() throws InterruptedException {
        openProducer();
        for (int number = 0; !isStopping; number++) {
            TopicPartition partition = anyOf(INPUTS);
            String key = "key-" + random.nextInt(KEYS);
            String value = random.nextInt(DELETES_ONCE_IN) == 0 ? null : "update-" + number;
            var record = new ProducerRecord<>(partition.topic(), partition.partition(), key, value);
            call("send", () -> producer.send(record, (metadata, error) -> {
                if (error == null) {
                    emit("updated", partition, metadata.offset(), key, value);
                }
            }));
            call("flush", producer::flush);
            pause();
        }
        closeProducer();
    }
}
