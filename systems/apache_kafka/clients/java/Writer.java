package logproof.clients;

import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringSerializer;

/** What all workloads with a producer do. The value of a record is its name, and some spaces. */
abstract class Writer extends Workload {
    private static final int TOO_LARGE_BYTES = 5000, PADDING_BYTES_MAX = 60;
    private static final String OF_PRODUCER = "workload.producer.";

    KafkaProducer<String, String> producer;
    private int sent;

    void openProducer() {
        var own = (Properties) settings.clone(); // a pipeline's consumer has some of the same names
        for (String name : settings.stringPropertyNames()) {
            if (name.startsWith(OF_PRODUCER)) {
                own.put(name.substring(OF_PRODUCER.length()), settings.get(name));
            }
        }
        producer = new KafkaProducer<>(own, new StringSerializer(), new StringSerializer());
        emit("opens");
    }

    void closeProducer() throws InterruptedException {
        emit("closes");
        call("close", producer::close);
        emit("closed");
    }

    void sendNewRecord() throws InterruptedException {
        sendNewRecord(anyOf(option("growing").isEmpty() ? INPUTS : currentInputs()));
    }

    void sendNewRecord(TopicPartition partition) throws InterruptedException {
        send(partition, settings.get("client.id") + "." + sent++);
    }

    private List<TopicPartition> currentInputs() throws InterruptedException {
        List<TopicPartition> partitions = new ArrayList<>();
        for (String topic : List.of("a", "b")) {
            callUntilDone("partitionsFor", () -> partitions.addAll(partitionsOf(producer.partitionsFor(topic))));
        }
        return partitions;
    }

    void send(TopicPartition partition, String name) throws InterruptedException {
        String value = name + " ".repeat(happens("too.large") ? TOO_LARGE_BYTES : random.nextInt(PADDING_BYTES_MAX));
        send(partition, option("keyed").isEmpty() ? null : name, name, value);
    }

    void send(TopicPartition partition, String key, String name, String value) throws InterruptedException {
        var record = new ProducerRecord<String, String>(partition.topic(), partition.partition(), key, value);
        emit("sends", name, partition);
        call("send", () -> producer.send(record, (metadata, error) -> {
            if (error == null) {
                emit("acknowledged", name, metadata.offset());
            } else {
                emit("failed", name, describe(error));
                emitError("callback", error);
            }
            takeOutcome(key, error);
        }));
        emit("accepted", name);
    }

    void takeOutcome(String key, Exception error) {}

    /** After a timeout, the API allows only the same call again, or `close`. */
    void callUntilDone(String name, Action action) throws InterruptedException {
        while (true) {
            try {
                call(name, action);
                return;
            } catch (Failure failure) {
                if (!(failure.getCause() instanceof TimeoutException) || isStopping || happens("give.up")) {
                    throw failure;
                }
                pause();
            }
        }
    }
}
