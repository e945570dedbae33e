// Commits a transaction that the coordinator has aborted, and prints the kind of the error.
// java LateCommit.java SERVERS TOPIC timeout|successor

import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringSerializer;

public class LateCommit {
    static KafkaProducer<String, String> start(String servers, String id, int timeoutMs) {
        Map<String, Object> settings =
            Map.of("bootstrap.servers", servers, "transactional.id", id, "transaction.timeout.ms", timeoutMs);
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        return producer;
    }

    static void awaitAbort(String servers, String id) throws Exception {
        try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", servers))) {
            while (admin.describeTransactions(List.of(id)).description(id).get().state()
                    != TransactionState.COMPLETE_ABORT) {
                Thread.sleep(500);
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        String servers = arguments[0];
        String topic = arguments[1];
        boolean timesOut = arguments[2].equals("timeout");
        var producer = start(servers, topic, timesOut ? 5_000 : 120_000);
        producer.beginTransaction();
        producer.send(new ProducerRecord<>(topic, "1")).get();
        if (timesOut) {
            awaitAbort(servers, topic);
        } else {
            start(servers, topic, 120_000);
        }
        try {
            producer.commitTransaction();
            System.out.println("no error");
        } catch (KafkaException error) {
            Throwable cause = error.getCause() == null ? error : error.getCause();
            System.out.println(cause.getClass().getSimpleName());
        }
    }
}
