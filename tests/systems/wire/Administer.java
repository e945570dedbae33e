import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringSerializer;

/** Prints what Java's admin client learns of a cluster with an open transaction. Arguments: servers, a CA's file. */
public class Administer {
    public static void main(String[] arguments) throws Exception {
        Map<String, Object> settings = new HashMap<>(Map.of(
            "bootstrap.servers", arguments[0], "security.protocol", "SASL_SSL", "sasl.mechanism", "SCRAM-SHA-256",
            "ssl.truststore.type", "PEM", "ssl.truststore.location", arguments[1], "transactional.id", "x",
            "sasl.jaas.config",
            "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"alice\" password=\"secret\";"));
        TopicPartition first = new TopicPartition("t", 0);
        try (Admin admin = Admin.create(settings);
                Producer<String, String> producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            admin.createTopics(List.of(new NewTopic("t", 3, (short) 3))).all().get();
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("t", 0, "k", "v")).get();
            DescribeTopicsOptions paged = new DescribeTopicsOptions().partitionSizeLimitPerResponse(2);
            ConfigResource broker = new ConfigResource(ConfigResource.Type.BROKER, "1");
            System.out.println(List.of(
                admin.describeTopics(List.of("t"), paged).allTopicNames().get().get("t").partitions().size(),
                admin.describeProducers(List.of(first)).all().get().get(first).activeProducers().get(0).currentTransactionStartOffset().getAsLong(),
                admin.listTransactions().all().get().iterator().next().state(),
                admin.describeTransactions(List.of("x")).all().get().get("x").topicPartitions(),
                admin.describeLogDirs(List.of(0)).allDescriptions().get().get(0).get("/memory").replicaInfos().get(first).size(),
                admin.describeMetadataQuorum().quorumInfo().get().observers().size(),
                admin.describeConfigs(List.of(broker)).all().get().get(broker).get("num.partitions").value(),
                admin.electLeaders(ElectionType.PREFERRED, null).partitions().get(),
                admin.listPartitionReassignments().reassignments().get(),
                admin.listConfigResources(Set.of(ConfigResource.Type.TOPIC), new ListConfigResourcesOptions()).all().get().size()));
            producer.abortTransaction();
        }
    }
}
