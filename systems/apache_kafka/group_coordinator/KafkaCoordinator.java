package org.apache.kafka.coordinator.group;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import logproof.Driver;
import logproof.Repeatable;
import logproof.Wire;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.AbstractConfig;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.JoinGroupResponse;
import org.apache.kafka.common.requests.TransactionResult;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.internals.LogContext;
import org.apache.kafka.coordinator.common.runtime.*;
import org.apache.kafka.coordinator.group.classic.ClassicGroup;
import org.apache.kafka.coordinator.group.metrics.GroupCoordinatorMetrics;
import org.apache.kafka.coordinator.group.modern.consumer.ConsumerGroup;
import org.apache.kafka.coordinator.group.modern.share.ShareGroupConfig;
import org.apache.kafka.server.authorizer.AuthorizableRequestContext;
import org.apache.kafka.timeline.SnapshotRegistry;

/**
 * Apache Kafka's group coordinator without a broker around it: it is given requests, the time and the records of a log,
 * and says how it responds, what it writes, and what it knows.
 *
 * Reads commands from its input and responds to each in a line, both as JSON. The commands:
 *
 * {"do": "begin", "topics": {"t": 3}, "settings": {...}, "now": 0} creates a coordinator that knows nothing of any group.
 * {"do": "replay", "records": [[KEY, VALUE], ...]} lets it read records, in hexadecimal. A tombstone's value is null. A
 * record of a transaction has the producer id as a third item, and ["commit" or "abort", ID] is the end of a transaction.
 * {"do": "serve"} lets it begin to serve what it has read.
 * {"do": "groups"} lists all groups with their members and committed offsets.
 * {"do": "state", "group": "g", "offsets": [["t", 0], ...]} tells all that it knows of a group.
 * {"do": "request", "api": "Heartbeat", "version": 4, "data": {...}, "client": "c", "sender": "c-7"} lets it handle a
 * request of a client. The response is reported with its sender. With "fails": true, the log refuses its records.
 * {"do": "wait", "ms": 1000} lets time pass, and what is due happen. With "one_timer": true, time stops at the first timer
 * that has an effect.
 * {"do": "classic", "group": "g"} tells the members of a classic group, with what they wait for.
 * {"do": "load"} replaces it by a coordinator that has yet to read the log, at the same time and with the same topics.
 * {"do": "fail over"} replaces it by a coordinator that has read all that was written or read before.
 * {"do": "change topics", "topics": {"t": 4}} tells it which topics there are now. With "deletes_offsets": true, it is
 * also told to delete the offsets of the topics that are gone.
 * {"do": "fetch", "group": "g", "topic": "t"} tells the partition, the error and the offset that OffsetFetch returns.
 */
public class KafkaCoordinator extends Driver {
    private static final HexFormat HEX = HexFormat.of();
    private static final JsonNodeFactory JSON = JsonNodeFactory.instance;
    private static final GroupCoordinatorRecordSerde SERDE = new GroupCoordinatorRecordSerde();
    private static final short NO_EPOCH = -1;
    private static final long NO_PRODUCER = -1;

    private record Timeout(long at, long number, CoordinatorTimer.TimeoutOperation<CoordinatorRecord> operation) {}

    private final Clock clock = new Clock();
    private Image image;
    private Map<String, Object> settings = Map.of();
    private SnapshotRegistry registry;
    /** Whether the log refuses the records of the present request. */
    private boolean refusesRecords;
    private GroupCoordinatorShard shard;
    private GroupMetadataManager groups;
    private OffsetMetadataManager offsets;
    private Map<String, Timeout> timeouts;
    private List<Runnable> tasks;
    private long offset;
    private long timeoutCount;
    /** All records of the log, as the command "replay" takes them. */
    private ArrayNode log;
    private ArrayNode written;
    private ArrayNode responses;

    public static void main(String[] arguments) throws Exception {
        new KafkaCoordinator().serve();
    }

    protected Object perform(JsonNode command) {
        written = JSON.arrayNode();
        responses = JSON.arrayNode();
        ObjectNode result = JSON.objectNode();
        try {
            perform(command, result);
        } catch (Exception | StackOverflowError error) {
            observeException(error);
            java.io.StringWriter trace = new java.io.StringWriter();
            error.printStackTrace(new java.io.PrintWriter(trace));
            result.put("crash", trace.toString());
        }
        result.set("written", written);
        result.set("responses", responses);
        return result;
    }

    private void perform(JsonNode command, ObjectNode result) {
        switch (command.get("do").asText()) {
            case "begin" -> {
                Repeatable.count = 0;
                image = readImage(command.get("topics"), 1);
                Map<String, Object> given = new TreeMap<>();
                command.path("settings").properties().forEach(entry -> given.put(entry.getKey(), entry.getValue().asText()));
                settings = given;
                clock.now = command.get("now").asLong();
                load();
            }
            case "load" -> load();
            case "replay" -> replay(command.get("records"), result);
            case "serve" -> shard.onLoaded(image);
            case "change topics" -> changeTopics(command.get("topics"), command.path("deletes_offsets").asBoolean());
            case "fail over" -> {
                ArrayNode records = log;
                shard.onUnloaded();
                load();
                replay(records, result);
                shard.onLoaded(image);
            }
            case "fetch" -> result.set("offsets", fetchOffsets(command.get("group").asText(), command.get("topic").asText()));
            case "groups" -> result.set("groups", list());
            case "state" -> result.set("state", state(command.get("group").asText(), command.get("offsets")));
            case "request" -> request(command);
            case "classic" -> result.set("state", describeClassic(command.get("group").asText()));
            case "wait" -> {
                pass(command.get("ms").asLong(), command.path("one_timer").asBoolean());
                result.put("now", clock.now);
            }
            default -> throw new IllegalArgumentException(command.toString());
        }
    }

    // ---------------------------------------------------------------------------------------------------- the log

    private void load() {
        timeouts = new TreeMap<>();
        tasks = new ArrayList<>();
        offset = 0;
        log = JSON.arrayNode();
        AbstractConfig config = new AbstractConfig(
            org.apache.kafka.common.utils.Utils.mergeConfigs(List.of(GroupCoordinatorConfig.CONFIG_DEF, ShareGroupConfig.CONFIG_DEF)), settings, false);
        GroupCoordinatorConfig groupConfig = new GroupCoordinatorConfig(config);
        registry = new SnapshotRegistry(new LogContext());
        shard = (GroupCoordinatorShard) new GroupCoordinatorShard.Builder(
                groupConfig, new GroupConfigManager(groupConfig, new ShareGroupConfig(config)))
            .withAuthorizerPlugin(Optional.empty())
            .withSnapshotRegistry(registry)
            .withLogContext(new LogContext())
            .withTime(clock)
            .withTimer(new Timer())
            .withExecutor(new Executor())
            .withCoordinatorMetrics(new GroupCoordinatorMetrics())
            .withTopicPartition(new TopicPartition("__consumer_offsets", 0))
            .build();
        groups = (GroupMetadataManager) field(shard, "groupMetadataManager");
        offsets = (OffsetMetadataManager) field(shard, "offsetMetadataManager");
    }

    /** Reads records until one fails. */
    private void replay(JsonNode records, ObjectNode result) {
        log.addAll((ArrayNode) records);
        for (JsonNode record : records) {
            try {
                replay(record);
            } catch (Deserializer.UnknownRecordTypeException ignored) {
                // A newer version may have written it. Brokers go on, too.
            } catch (RuntimeException error) {
                observeException(error);
                result.put("failed_at", offset);
                result.put("error", error.toString());
                return;
            }
            offset++;
        }
    }

    private void replay(JsonNode record) {
        String key = record.get(0).asText();
        JsonNode value = record.get(1);
        if (key.equals("commit") || key.equals("abort")) {
            TransactionResult end = key.equals("commit") ? TransactionResult.COMMIT : TransactionResult.ABORT;
            shard.replayEndTransactionMarker(value.asLong(), NO_EPOCH, end);
            return;
        }
        ByteBuffer bytes = value.isNull() ? null : ByteBuffer.wrap(HEX.parseHex(value.asText()));
        CoordinatorRecord found = SERDE.deserialize(ByteBuffer.wrap(HEX.parseHex(key)), bytes);
        shard.replay(offset, record.size() > 2 ? record.get(2).asLong() : NO_PRODUCER, NO_EPOCH, found);
    }

    /** Appends what the coordinator has written, in one batch, and replays it as the runtime does. */
    private void append(CoordinatorResult<?, CoordinatorRecord> result) {
        append(result, NO_PRODUCER);
    }

    private void append(CoordinatorResult<?, CoordinatorRecord> result, long producerId) {
        if (refusesRecords && !result.records().isEmpty()) {
            registry.revertToSnapshot(offset);
            RuntimeException refusal = Errors.COORDINATOR_NOT_AVAILABLE.exception();
            if (result.appendFuture() == null) {
                throw refusal;
            }
            result.appendFuture().completeExceptionally(refusal);
            return;
        }
        if (!result.records().isEmpty()) {
            ArrayNode batch = written.addArray();
            for (CoordinatorRecord record : result.records()) {
                byte[] value = SERDE.serializeValue(record);
                observe(record.key(), (short) 0);
                if (value != null) {
                    observe(record.value().message(), record.value().version());
                }
                ArrayNode entry = batch.addArray().add(HEX.formatHex(SERDE.serializeKey(record))).add(value == null ? null : HEX.formatHex(value));
                log.add(entry.deepCopy().add(producerId));
                if (result.replayRecords()) {
                    shard.replay(offset, producerId, NO_EPOCH, record);
                }
                offset++;
            }
        }
        if (result.appendFuture() != null) {
            result.appendFuture().complete(null);
        }
        for (Runnable task : take(tasks)) {
            task.run();
        }
    }

    private static List<Runnable> take(List<Runnable> tasks) {
        List<Runnable> taken = List.copyOf(tasks);
        tasks.clear();
        return taken;
    }

    // ------------------------------------------------------------------------------------------- requests and time

    private void request(JsonNode command) {
        String api = command.get("api").asText();
        short version = (short) command.get("version").asInt();
        String sender = command.get("sender").asText();
        ApiMessage request = Wire.read(api, command.get("data"), version);
        refusesRecords = command.path("fails").asBoolean();
        long start = offset;
        registry.idempotentCreateSnapshot(start);
        try {
            handle(new Context(version, command.get("client").asText()), request, response -> {
                JsonNode fields = Wire.write(response, version);
                observe(api + "Response", fields);
                respond(sender, fields);
            });
        } catch (org.apache.kafka.common.errors.ApiException error) {
            if (IS_COMPARED) {
                observe(api + "Response", Wire.refusal(api, request, version, error));
            }
            respond(sender, JSON.objectNode().put("errorCode", Errors.forException(error).code()).put("errorMessage", error.getMessage()));
        } finally {
            refusesRecords = false;
            registry.deleteSnapshot(start);
        }
    }

    private void handle(Context context, ApiMessage request, Consumer<ApiMessage> respond) {
        if (request instanceof JoinGroupRequestData data) {
            var future = new CompletableFuture<JoinGroupResponseData>();
            future.thenAccept(response -> respond.accept(new JoinGroupResponse(response, (short) context.requestVersion).data()));
            append(shard.classicGroupJoin(context, data, future, false));
        } else if (request instanceof SyncGroupRequestData data) {
            var future = new CompletableFuture<SyncGroupResponseData>();
            future.thenAccept(respond);
            append(shard.classicGroupSync(context, data, future));
        } else if (request instanceof TxnOffsetCommitRequestData data) {
            var result = shard.commitTransactionalOffset(context, data);
            append(result, data.producerId());
            respond.accept(result.response());
        } else {
            respond.accept(responseTo(context, request));
        }
    }

    private ApiMessage responseTo(Context context, ApiMessage request) {
        if (request instanceof ConsumerGroupHeartbeatRequestData data) return write(shard.consumerGroupHeartbeat(context, data));
        if (request instanceof HeartbeatRequestData data) return write(shard.classicGroupHeartbeat(context, data));
        if (request instanceof LeaveGroupRequestData data) return write(shard.classicGroupLeave(context, data));
        if (request instanceof OffsetCommitRequestData data) return write(shard.commitOffset(context, data));
        if (request instanceof OffsetDeleteRequestData data) return write(shard.deleteOffsets(context, data));
        if (request instanceof DeleteGroupsRequestData data) {
            return new DeleteGroupsResponseData().setResults(write(shard.deleteGroups(context, data.groupsNames())));
        }
        if (request instanceof OffsetFetchRequestData data) {
            long readEnd = data.requireStable() ? Long.MAX_VALUE : offset;
            return new OffsetFetchResponseData().setGroups(data.groups().stream().map(group -> shard.fetchOffsets(group, readEnd)).toList());
        }
        if (request instanceof DescribeGroupsRequestData data) {
            return new DescribeGroupsResponseData().setGroups(shard.describeGroups(context, data.groups(), offset));
        }
        if (request instanceof ConsumerGroupDescribeRequestData data) {
            return new ConsumerGroupDescribeResponseData().setGroups(shard.consumerGroupDescribe(data.groupIds(), offset));
        }
        if (request instanceof ListGroupsRequestData data) {
            return new ListGroupsResponseData().setGroups(shard.listGroups(data.statesFilter(), data.typesFilter(), offset));
        }
        throw new DoesNotFit("unknown request " + request);
    }

    private <T> T write(CoordinatorResult<T, CoordinatorRecord> result) {
        append(result);
        return result.response();
    }

    /** An OffsetFetch that requires stable offsets. */
    private ArrayNode fetchOffsets(String group, String topic) {
        var wanted = new OffsetFetchRequestData.OffsetFetchRequestTopics().setName(topic).setTopicId(idOf(topic))
            .setPartitionIndexes(IntStream.range(0, image.topics.get(topic)).boxed().toList());
        var request = new OffsetFetchRequestData.OffsetFetchRequestGroup().setGroupId(group).setTopics(List.of(wanted));
        ArrayNode found = JSON.arrayNode();
        for (var fetched : shard.fetchOffsets(request, Long.MAX_VALUE).topics()) {
            fetched.partitions().forEach(it -> found.addArray().add(it.partitionIndex()).add(it.errorCode()).add(it.committedOffset()));
        }
        observe("OffsetFetchResponse", Map.of("offsets", found));
        return found;
    }

    private void respond(String sender, JsonNode response) {
        responses.addArray().add(sender).add(response);
    }

    private void pass(long milliseconds, boolean stopsAtTimer) {
        long end = clock.now + milliseconds;
        List<Object> before = stopsAtTimer ? outline() : null;
        while (true) {
            var next = timeouts.entrySet().stream()
                .min(java.util.Comparator.comparing((Map.Entry<String, Timeout> e) -> e.getValue().at).thenComparing(e -> e.getValue().number));
            if (next.isEmpty() || next.get().getValue().at > end) {
                clock.now = end;
                return;
            }
            Timeout due = next.get().getValue();
            clock.now = Math.max(clock.now, due.at);
            timeouts.remove(next.get().getKey());
            append(due.operation.generateRecords());
            if (stopsAtTimer && !outline().equals(before)) {
                return;
            }
        }
    }

    /** What a timer changes if it has an effect. */
    private List<Object> outline() {
        List<Object> outline = new ArrayList<>(List.of(written.size(), responses.size()));
        groups.groupIds().forEach(id -> outline.add(List.of(groups.group(id).stateAsString(), groups.group(id).numMembers())));
        return outline;
    }

    private class Timer implements CoordinatorTimer<CoordinatorRecord> {
        public void schedule(String key, long delay, TimeUnit unit, boolean retry, TimeoutOperation<CoordinatorRecord> operation) {
            timeouts.put(key, new Timeout(clock.now + unit.toMillis(delay), timeoutCount++, operation));
        }

        public void schedule(String key, long delay, TimeUnit unit, boolean retry, long backoff, TimeoutOperation<CoordinatorRecord> operation) {
            schedule(key, delay, unit, retry, operation);
        }

        public void scheduleIfAbsent(String key, long delay, TimeUnit unit, boolean retry, TimeoutOperation<CoordinatorRecord> operation) {
            if (!timeouts.containsKey(key)) {
                schedule(key, delay, unit, retry, operation);
            }
        }

        public void cancel(String key) {
            timeouts.remove(key);
        }

        public boolean isScheduled(String key) {
            return timeouts.containsKey(key);
        }
    }

    /** Does at once what the runtime does in another thread, but after the event that asks for it. */
    private class Executor implements CoordinatorExecutor<CoordinatorRecord> {
        private final Set<String> scheduled = new TreeSet<>();

        public <R> boolean schedule(String key, TaskRunnable<R> task, TaskOperation<CoordinatorRecord, R> operation) {
            if (!scheduled.add(key)) {
                return false;
            }
            tasks.add(() -> {
                if (!scheduled.remove(key)) {
                    return;
                }
                R found = null;
                Throwable error = null;
                try {
                    found = task.run();
                } catch (Throwable thrown) {
                    error = thrown;
                }
                append(operation.onComplete(found, error));
            });
            return true;
        }

        public boolean isScheduled(String key) {
            return scheduled.contains(key);
        }

        public void cancel(String key) {
            scheduled.remove(key);
        }
    }

    private static class Clock implements Time {
        long now;

        public long milliseconds() {
            return now;
        }

        public long nanoseconds() {
            return now * 1_000_000;
        }

        public void sleep(long ms) {
            now += ms;
        }
    }

    private record Context(int requestVersion, String clientId) implements AuthorizableRequestContext {
        public String listenerName() {
            return "PLAINTEXT";
        }

        public SecurityProtocol securityProtocol() {
            return SecurityProtocol.PLAINTEXT;
        }

        public KafkaPrincipal principal() {
            return KafkaPrincipal.ANONYMOUS;
        }

        public InetAddress clientAddress() {
            return InetAddress.getLoopbackAddress();
        }

        public int requestType() {
            return 0;
        }

        public int correlationId() {
            return 0;
        }
    }

    // -------------------------------------------------------------------------------------------------- the topics

    private static Uuid idOf(String topic) {
        return new Uuid(1, topic.hashCode());
    }

    private static Image readImage(JsonNode sizes, long version) {
        Map<String, Integer> topics = new TreeMap<>();
        sizes.properties().forEach(topic -> topics.put(topic.getKey(), topic.getValue().asInt()));
        return new Image(topics, version);
    }

    private void changeTopics(JsonNode sizes, boolean deletesOffsets) {
        Image old = image;
        image = readImage(sizes, old.version + 1);
        Set<Uuid> created = new TreeSet<>(image.topicIds());
        created.removeAll(old.topicIds());
        Set<Uuid> changed = new TreeSet<>(image.topicIds());
        changed.removeIf(id -> image.topicMetadata(id).equals(old.topicMetadata(id)));
        Set<Uuid> deleted = new TreeSet<>(old.topicIds());
        deleted.removeAll(image.topicIds());
        Delta delta = new Delta(old, created, changed, deleted);
        shard.onMetadataUpdate(delta, image);
        if (deletesOffsets && !deleted.isEmpty()) {
            append(shard.onTopicsDeleted(deleted.stream().map(id -> new GroupCoordinatorShard.DeletedTopic(id, old.topicMetadata(id).get().name())).toList()));
        }
    }

    private record Delta(Image image, Set<Uuid> createdTopicIds, Set<Uuid> changedTopicIds, Set<Uuid> deletedTopicIds)
        implements CoordinatorMetadataDelta {}

    /** The topics that there are. The id of each follows from its name. */
    private record Image(Map<String, Integer> topics, long version) implements CoordinatorMetadataImage {
        public Set<Uuid> topicIds() {
            return topics.keySet().stream().map(KafkaCoordinator::idOf).collect(java.util.stream.Collectors.toSet());
        }

        public Set<String> topicNames() {
            return topics.keySet();
        }

        public Optional<TopicMetadata> topicMetadata(String name) {
            return topics.containsKey(name) ? Optional.of(new Topic(name, idOf(name), topics.get(name))) : Optional.empty();
        }

        public Optional<TopicMetadata> topicMetadata(Uuid id) {
            return topics.keySet().stream().filter(name -> idOf(name).equals(id)).findFirst().flatMap(this::topicMetadata);
        }

        public CoordinatorMetadataDelta emptyDelta() {
            return CoordinatorMetadataDelta.EMPTY;
        }

        public boolean isEmpty() {
            return topics.isEmpty();
        }
    }

    private record Topic(String name, Uuid id, int partitionCount) implements CoordinatorMetadataImage.TopicMetadata {
        public List<String> partitionRacks(int partition) {
            return new ArrayList<>();
        }
    }

    // --------------------------------------------------------------------------------------------------- the state

    private ArrayNode list() {
        ArrayNode found = JSON.arrayNode();
        for (var group : shard.listGroups(List.of(), List.of(), Long.MAX_VALUE)) {
            var request = new OffsetFetchRequestData.OffsetFetchRequestGroup().setGroupId(group.groupId());
            int partitions = offsets.fetchAllOffsets(request, Long.MAX_VALUE).topics().stream().mapToInt(topic -> topic.partitions().size()).sum();
            found.addObject()
                .put("group", group.groupId())
                .put("type", group.groupType())
                .put("state", group.groupState())
                .put("members", groups.group(group.groupId()).numMembers())
                .put("offsets", partitions);
        }
        return found;
    }

    /** All that the coordinator knows of a group, without what depends on how long it has been at work. */
    private JsonNode state(String id, JsonNode partitions) {
        ObjectNode state = JSON.objectNode();
        Group group = groups.maybeGroup(id, Long.MAX_VALUE);
        if (group instanceof ConsumerGroup consumers) {
            describe(consumers, state);
        } else if (group instanceof ClassicGroup classic) {
            describe(classic, state);
        } else if (group != null) {
            state.put("type", group.type().toString());
        }
        ObjectNode committed = state.putObject("offsets");
        for (JsonNode partition : partitions) {
            var found = offsets.offset(id, partition.get(0).asText(), partition.get(1).asInt());
            if (found != null) {
                committed.put(partition.get(0).asText() + "-" + partition.get(1).asInt(), found.committedOffset + " at " + found.commitTimestampMs);
            }
        }
        return state;
    }

    private void describe(ConsumerGroup group, ObjectNode state) {
        state.put("type", "consumer").put("state", group.stateAsString()).put("epoch", group.groupEpoch());
        state.put("assignment epoch", group.assignmentEpoch());
        state.put("static members", new TreeMap<>(group.staticMembers()).toString());
        state.put("classic members", group.numClassicProtocolMembers());
        state.put("topics", new TreeMap<>(group.subscribedTopicNames()).toString());
        ObjectNode target = state.putObject("target"), members = state.putObject("members"), owners = state.putObject("owners");
        new TreeMap<>(group.targetAssignment()).forEach((member, assigned) -> target.put(member, sorted(assigned.partitions())));
        new TreeMap<>(group.members()).forEach((id, member) -> members.putObject(id)
            .put("epoch", member.memberEpoch())
            .put("previous epoch", member.previousMemberEpoch())
            .put("state", member.state().toString())
            .put("instance", member.instanceId())
            .put("topics", new TreeSet<>(member.subscribedTopicNames()).toString())
            .put("is classic", member.useClassicProtocol())
            .put("assigned", new TreeMap<>(member.assignedPartitions()).toString())
            .put("pending revocation", new TreeMap<>(member.partitionsPendingRevocation()).toString()));
        for (Map.Entry<String, Integer> topic : image.topics.entrySet()) {
            for (int partition = 0; partition < topic.getValue(); partition++) {
                owners.put(topic.getKey() + "-" + partition, group.currentPartitionEpoch(idOf(topic.getKey()), partition));
            }
        }
    }

    private static String sorted(Map<Uuid, Set<Integer>> partitions) {
        Map<Uuid, Set<Integer>> found = new TreeMap<>();
        partitions.forEach((topic, numbers) -> found.put(topic, new TreeSet<>(numbers)));
        return found.toString();
    }

    private JsonNode describeClassic(String id) {
        ObjectNode state = JSON.objectNode();
        Group found = groups.maybeGroup(id, Long.MAX_VALUE);
        if (found instanceof ClassicGroup group) {
            describe(group, state);
            group.allMembers().forEach(member -> ((ObjectNode) state.get("members").get(member.memberId()))
                .put("awaits join", member.isAwaitingJoin()).put("awaits sync", member.isAwaitingSync()));
        }
        return state;
    }

    private void describe(ClassicGroup group, ObjectNode state) {
        state.put("type", "classic").put("state", group.stateAsString()).put("generation", group.generationId());
        state.put("leader", group.leaderOrNull()).put("protocol", group.protocolName().orElse(null));
        state.put("protocol type", group.protocolType().orElse(null)).put("is simple", group.isSimpleGroup());
        ObjectNode members = state.putObject("members");
        Map<String, org.apache.kafka.coordinator.group.classic.ClassicGroupMember> sorted = new TreeMap<>();
        group.allMembers().forEach(member -> sorted.put(member.memberId(), member));
        sorted.forEach((id, member) -> members.putObject(id)
            .put("instance", member.groupInstanceId().orElse(null))
            .put("assignment", HEX.formatHex(member.assignment()))
            .put("session timeout", member.sessionTimeoutMs()));
    }
}
