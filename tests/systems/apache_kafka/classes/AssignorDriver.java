package logproof;

import com.fasterxml.jackson.databind.JsonNode;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.RangeAssignor;
import org.apache.kafka.clients.consumer.RoundRobinAssignor;
import org.apache.kafka.clients.consumer.StickyAssignor;
import org.apache.kafka.common.Cluster;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.PartitionInfo;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.coordinator.group.api.assignor.PartitionAssignor;
import org.apache.kafka.coordinator.group.api.assignor.SubscribedTopicDescriber;
import org.apache.kafka.coordinator.group.api.assignor.SubscriptionType;
import org.apache.kafka.coordinator.group.assignor.UniformAssignor;
import org.apache.kafka.coordinator.group.modern.Assignment;
import org.apache.kafka.coordinator.group.modern.GroupSpecImpl;
import org.apache.kafka.coordinator.group.modern.MemberSubscriptionAndAssignmentImpl;

/**
 * Apache Kafka's six assignors. An event has the name of an assignor, and the members and topics of a group. The
 * response has the partitions of each member, or the exception that the assignor has thrown.
 */
public class AssignorDriver extends Driver {
    public static void main(String[] arguments) throws Exception {
        new AssignorDriver().serve();
    }

    protected Object perform(JsonNode group) {
        try {
            return Map.of("partitions", assign(group));
        } catch (RuntimeException error) {
            return Map.of("exception", describe(error));
        }
    }

    private Map<String, List<Object>> assign(JsonNode group) {
        return switch (group.get("assignor").asText()) {
            case "range" -> assignAsConsumer(new RangeAssignor(), group);
            case "roundrobin" -> assignAsConsumer(new RoundRobinAssignor(), group);
            case "sticky" -> assignAsConsumer(new StickyAssignor(), group);
            case "cooperative-sticky" -> assignAsConsumer(new CooperativeStickyAssignor(), group);
            case "server-uniform" -> assignAsCoordinator(new UniformAssignor(), group);
            case "server-range" -> assignAsCoordinator(new org.apache.kafka.coordinator.group.assignor.RangeAssignor(), group);
            default -> throw new DoesNotFit("unknown assignor " + group.get("assignor"));
        };
    }

    private static Optional<String> optional(JsonNode text) {
        return Optional.ofNullable(text.textValue());
    }

    private Map<String, List<Object>> assignAsConsumer(ConsumerPartitionAssignor assignor, JsonNode group) {
        Map<String, ConsumerPartitionAssignor.Subscription> subscriptions = new LinkedHashMap<>();
        for (JsonNode member : group.get("members")) {
            List<TopicPartition> owned = new ArrayList<>();
            member.get("owned").forEach(it -> owned.add(new TopicPartition(it.get("topic").asText(), it.get("partition").asInt())));
            int generation = member.get("generation").asInt(-1);
            ByteBuffer userData = assignor instanceof StickyAssignor ? stickyUserData(owned, generation) : null;
            var subscription = new ConsumerPartitionAssignor.Subscription(
                strings(member.get("topics")), userData, owned, generation, optional(member.get("rack")));
            subscription.setGroupInstanceId(optional(member.get("instance")));
            subscriptions.put(member.get("id").asText(), subscription);
        }
        Map<String, List<Object>> result = new HashMap<>();
        var assigned = assignor.assign(clusterOf(group.get("topics")), new ConsumerPartitionAssignor.GroupSubscription(subscriptions));
        assigned.groupAssignment().forEach((member, assignment) -> result.put(
            member, assignment.partitions().stream().map(it -> (Object) List.of(it.topic(), it.partition())).toList()));
        return result;
    }

    /** What a member with the eager sticky assignor sends about the partitions that it owned. */
    private static ByteBuffer stickyUserData(List<TopicPartition> owned, int generation) {
        StickyAssignor member = new StickyAssignor();
        member.onAssignment(new ConsumerPartitionAssignor.Assignment(owned), new ConsumerGroupMetadata("g", generation, "m", Optional.empty()));
        return member.subscriptionUserData(Set.of());
    }

    /** A cluster with one broker in each rack. */
    private static Cluster clusterOf(JsonNode topics) {
        Map<String, Node> brokers = new HashMap<>();
        List<PartitionInfo> partitions = new ArrayList<>();
        for (JsonNode topic : topics) {
            for (int partition = 0; partition < topic.get("partitions").asInt(); partition++) {
                List<Node> replicas = new ArrayList<>();
                for (String rack : strings(topic.get("racks").path(partition))) {
                    replicas.add(brokers.computeIfAbsent(rack, key -> new Node(brokers.size(), "broker", 9092, rack)));
                }
                Node[] nodes = replicas.toArray(Node[]::new);
                partitions.add(new PartitionInfo(topic.get("name").asText(), partition, null, nodes, nodes));
            }
        }
        return new Cluster("c", brokers.values(), partitions, Set.of(), Set.of());
    }

    private Map<String, List<Object>> assignAsCoordinator(PartitionAssignor assignor, JsonNode group) {
        Map<String, Uuid> ids = new HashMap<>();
        Map<Uuid, JsonNode> topics = new HashMap<>();
        for (JsonNode topic : group.get("topics")) {
            BigInteger bits = topic.get("uuid").bigIntegerValue();
            Uuid id = new Uuid(bits.shiftRight(64).longValue(), bits.longValue());
            ids.put(topic.get("name").asText(), id);
            topics.put(id, topic);
        }
        Map<String, MemberSubscriptionAndAssignmentImpl> members = new LinkedHashMap<>();
        Map<Uuid, Map<Integer, String>> owners = new HashMap<>();
        Set<Set<Uuid>> subscriptions = new HashSet<>();
        for (JsonNode member : group.get("members")) {
            Set<Uuid> subscribed = new HashSet<>(strings(member.get("topics")).stream().map(ids::get).toList());
            subscriptions.add(subscribed);
            Map<Uuid, Set<Integer>> owned = new LinkedHashMap<>();
            for (JsonNode partition : member.get("owned")) {
                Uuid topic = ids.get(partition.get("topic").asText());
                owned.computeIfAbsent(topic, key -> new HashSet<>()).add(partition.get("partition").asInt());
                owners.computeIfAbsent(topic, key -> new HashMap<>()).put(partition.get("partition").asInt(), member.get("id").asText());
            }
            members.put(member.get("id").asText(), new MemberSubscriptionAndAssignmentImpl(
                optional(member.get("rack")), optional(member.get("instance")), subscribed, new Assignment(owned)));
        }
        SubscriptionType type = subscriptions.size() > 1 ? SubscriptionType.HETEROGENEOUS : SubscriptionType.HOMOGENEOUS;
        Map<String, List<Object>> result = new HashMap<>();
        assignor.assign(new GroupSpecImpl(members, type, owners), new Topics(topics)).members().forEach((member, assignment) -> {
            List<Object> partitions = new ArrayList<>();
            assignment.partitions().forEach((topic, numbers) ->
                numbers.forEach(number -> partitions.add(List.of(topics.get(topic).get("name"), number))));
            result.put(member, partitions);
        });
        return result;
    }

    private record Topics(Map<Uuid, JsonNode> topics) implements SubscribedTopicDescriber {
        public int numPartitions(Uuid topic) {
            return topics.containsKey(topic) ? topics.get(topic).get("partitions").asInt() : -1;
        }

        public Set<String> racksForPartition(Uuid topic, int partition) {
            return new HashSet<>(strings(topics.get(topic).get("racks").path(partition)));
        }
    }
}
