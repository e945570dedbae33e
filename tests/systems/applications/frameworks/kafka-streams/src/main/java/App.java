import java.util.*;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.errors.*;
import org.apache.kafka.streams.kstream.*;

/** Arguments: copy, skips (a mistake: it goes on after a failed write), count, total or filter; then any settings, as name=value. */
public class App {
    public static class Skip implements ProductionExceptionHandler {
        public void configure(Map<String, ?> settings) {}

        public Response handleError(ErrorHandlerContext context, ProducerRecord<byte[], byte[]> record, Exception error) {
            return Response.resume();
        }
    }

    public static void main(String[] args) {
        Properties settings = new Properties();
        settings.put("application.id", "app");
        settings.put("bootstrap.servers", System.getenv("KAFKA_BOOTSTRAP_SERVERS"));
        settings.put("state.dir", System.getenv("LOGPROOF_DIRECTORY") + "/state" + System.getenv("LOGPROOF_INSTANCE"));
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        if (args[0].equals("skips")) settings.put("production.exception.handler", Skip.class);
        for (int i = 1; i < args.length; i++) settings.put(args[i].split("=")[0], args[i].split("=")[1]);

        StreamsBuilder builder = new StreamsBuilder();
        KStream<String, String> in = builder.stream("in");
        switch (args[0]) {
            case "copy", "skips" -> in.to("out");
            case "filter" -> in.filter((key, value) -> !value.contains("3")).to("out");
            // Counts each payload by itself, so that an output has the id of its input, and n is 1 if all is well.
            case "count" -> in.groupBy((key, value) -> value).count().toStream()
                .mapValues((payload, n) -> payload.replace("}", ", \"n\": " + n + "}")).to("out");
            // The usual count for each key.
            case "total" -> in.groupByKey().count().toStream().mapValues(n -> "" + n).to("out");
            default -> throw new IllegalArgumentException(args[0]);
        }
        KafkaStreams streams = new KafkaStreams(builder.build(), settings);
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
    }
}
