package org.apache.kafka.controller; // Kafka's managers are package-private.

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.TextNode;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Random;
import java.util.Set;
import java.util.StringJoiner;
import logproof.Driver;
import logproof.Repeatable;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.FeatureUpdate;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.metadata.*;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.ApiError;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.image.writer.ImageWriterOptions;
import org.apache.kafka.image.writer.RecordListWriter;
import org.apache.kafka.metadata.BrokerHeartbeatReply;
import org.apache.kafka.metadata.KafkaConfigSchema;
import org.apache.kafka.metadata.PartitionRegistration;
import org.apache.kafka.metadata.placement.StripedReplicaPlacer;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import org.apache.kafka.server.common.MetadataVersion;

/**
 * Apache Kafka's controller without its quorum: each decision is committed at once, and the clock moves only when it is told to.
 *
 * The events and the state are those of checkers/reference/replication/fuzzers/controller/calls.py. ControllerApis has those of random requests.
 */
public class ControllerDriver extends Driver {
    static final String TOPIC = "t";
    private static final String MIN_ISR = "min.insync.replicas";
    private static final String UNCLEAN = "unclean.leader.election.enable";
    private static final String METADATA_VERSION = "metadata.version";
    private static final String ELR_VERSION = "eligible.leader.replicas.version";
    private static final int CONTROLLER_ID = 3000;
    /** The offset that a broker reports to say that it has read the whole metadata log. */
    private static final long CAUGHT_UP = 1L << 40;
    private static final long SESSION_MS = 9_000;
    private static final long LONG_AGO = -1L << 50;
    private static final ConfigDef SETTINGS = new ConfigDef()
        .define(MIN_ISR, ConfigDef.Type.INT, 1, ConfigDef.Importance.LOW, "")
        .define(UNCLEAN, ConfigDef.Type.BOOLEAN, false, ConfigDef.Importance.LOW, "");
    private static final KafkaConfigSchema SCHEMA =
        new KafkaConfigSchema(Map.of(ConfigResource.Type.TOPIC, SETTINGS, ConfigResource.Type.BROKER, SETTINGS), Map.of());
    static final ControllerRequestContext CONTEXT = new ControllerRequestContext(
        new RequestHeaderData().setRequestApiVersion((short) 3), KafkaPrincipal.ANONYMOUS, OptionalLong.empty());
    private static final QuorumFeatures QUORUM_FEATURES =
        new QuorumFeatures(CONTROLLER_ID, QuorumFeatures.defaultSupportedFeatureMap(true), List.of(CONTROLLER_ID));

    long nowMs;
    private final Time controllerClock = (Time) Proxy.newProxyInstance(Time.class.getClassLoader(), new Class<?>[] {Time.class},
        (self, method, arguments) -> method.getName().equals("nanoseconds") ? nowMs * 1_000_000 : nowMs);
    private final ControllerApis apis = new ControllerApis(this);
    FeatureControlManager features;
    ConfigurationControlManager configs;
    ClusterControlManager cluster;
    ReplicationControlManager replication;
    final List<ApiMessage> log = new ArrayList<>();
    /** What a node that only reads the log knows at an offset. */
    private MetadataImage image;
    private int imageOffset;
    /** The id of each topic that was created. */
    private final List<Uuid> topics = new ArrayList<>();
    /** For each broker, the broker epoch of each of its sessions. */
    private final List<List<Long>> epochs = new ArrayList<>();

    public static void main(String[] arguments) throws Exception {
        new ControllerDriver().serve();
    }

    protected Object perform(JsonNode event) {
        if (event.has("controller")) {
            return apis.perform(event);
        }
        try {
            return state(decide(event), null);
        } catch (RuntimeException exception) {
            observeException(exception);
            return state(Errors.NONE, describe(exception));
        }
    }

    Errors decide(JsonNode event) {
        int broker = event.path("broker").asInt();
        String topic = event.path("topic_name").asText(TOPIC);
        switch (event.get("call").asText()) {
            case "AlterPartition" -> {
                return alterPartition(event);
            }
            case "Reassign" -> {
                return reassign(topic, event.get("partition").asInt(), event.get("target"));
            }
            case "Begin" -> begin(event.get("brokers").asInt());
            case "CreateTopic" -> createTopic(topic, event.get("assignment"), event.get("min_isr").asText());
            case "DeleteTopic" -> commit(replication.deleteTopics(CONTEXT, List.of(replication.getTopicId(TOPIC))));
            case "Configure" -> configure(event.get("min_isr").asText(), event.get("allows_unclean").asText());
            case "SwitchElr" -> switchElr(event.get("is_enabled").asBoolean());
            case "Elect" -> elect(topic, event.get("partition").asInt(), event.get("is_unclean").asBoolean());
            case "ExpireSession" -> expireSession(broker);
            case "ShutDown" -> shutDown(broker);
            case "Register" -> register(broker, event.get("is_clean").asBoolean());
            case "Heartbeat" -> heartbeat(heartbeatOf(broker));
            case "FailDisk" -> failDisk(broker);
            case "FailOver" -> failOver();
            default -> throw new DoesNotFit("unknown event " + event);
        }
        return Errors.NONE;
    }

    // ------------------------------------------------------------------------------------------------ the metadata log

    private void createManagers() {
        features = new FeatureControlManager.Builder().setQuorumFeatures(QUORUM_FEATURES).build();
        configs = new ConfigurationControlManager.Builder()
            .setNodeId(CONTROLLER_ID).setKafkaConfigSchema(SCHEMA).setFeatureControl(features)
            .setExistenceChecker(this::requireResource).build();
        cluster = new ClusterControlManager.Builder()
            .setClusterId("c").setTime(controllerClock).setFeatureControlManager(features)
            .setSessionTimeoutNs(SESSION_MS * 1_000_000).setReplicaPlacer(new StripedReplicaPlacer(new Random(0)))
            .setBrokerShutdownHandler((broker, isClean, records) -> replication.handleBrokerShutdown(broker, isClean, records))
            .build();
        replication = new ReplicationControlManager.Builder()
            .setConfigurationControl(configs).setClusterControl(cluster).setFeatureControl(features).build();
    }

    private void requireResource(ConfigResource resource) {
        if (resource.type() == ConfigResource.Type.TOPIC && replication.getTopicId(resource.name()) == null) {
            throw Errors.UNKNOWN_TOPIC_OR_PARTITION.exception();
        }
    }

    void begin(int brokers) {
        Repeatable.count = 0;
        nowMs = 0;
        log.clear();
        image = MetadataImage.EMPTY;
        imageOffset = 0;
        topics.clear();
        epochs.clear();
        createManagers();
        append(new FeatureLevelRecord().setName(METADATA_VERSION).setFeatureLevel(MetadataVersion.latestProduction().featureLevel()));
        append(new FeatureLevelRecord().setName(ELR_VERSION).setFeatureLevel((short) 1));
        cluster.activate();
        for (int broker = 0; broker < brokers; broker++) {
            epochs.add(new ArrayList<>());
            register(broker, false);
            heartbeat(heartbeatOf(broker));
        }
    }

    @SuppressWarnings("unchecked")
    <T> T commit(Object decision) {
        ControllerResult<T> result = (ControllerResult<T>) decision;
        result.records().forEach(record -> observe(record.message(), record.version()));
        result.records().forEach(record -> append(record.message()));
        return result.response();
    }

    private void append(ApiMessage record) {
        replay(record, log.size());
        log.add(record);
    }

    private void replay(ApiMessage message, long offset) {
        if (message instanceof PartitionChangeRecord record) replication.replay(record);
        else if (message instanceof BrokerRegistrationChangeRecord record) cluster.replay(record);
        else if (message instanceof RegisterBrokerRecord record) cluster.replay(record, offset);
        else if (message instanceof UnregisterBrokerRecord record) cluster.replay(record);
        else if (message instanceof ConfigRecord record) configs.replay(record);
        else if (message instanceof TopicRecord record) replication.replay(record);
        else if (message instanceof PartitionRecord record) replication.replay(record);
        else if (message instanceof RemoveTopicRecord record) replication.replay(record);
        else if (message instanceof ClearElrRecord record) replication.replay(record);
        else if (message instanceof FeatureLevelRecord record) features.replay(record);
        else throw new DoesNotFit("the controller has written an unknown record: " + message);
    }

    MetadataImage readLog() {
        if (imageOffset < log.size()) {
            MetadataDelta delta = new MetadataDelta.Builder().setImage(image).build();
            log.subList(imageOffset, log.size()).forEach(delta::replay);
            imageOffset = log.size();
            image = delta.apply(MetadataProvenance.EMPTY);
        }
        return image;
    }

    /** Writes a snapshot as a node does, from its image of the log, and lets new managers load it. */
    List<ApiMessageAndVersion> loadSnapshot() {
        for (; imageOffset < log.size(); imageOffset++) {
            MetadataDelta delta = new MetadataDelta.Builder().setImage(image).build();
            delta.replay(log.get(imageOffset));
            image = delta.apply(MetadataProvenance.EMPTY);
        }
        RecordListWriter snapshot = new RecordListWriter();
        image.write(snapshot, new ImageWriterOptions.Builder(image).build());
        createManagers();
        for (ApiMessageAndVersion record : snapshot.records()) {
            observe(record.message(), record.version());
            replay(record.message(), record.message() instanceof RegisterBrokerRecord broker ? broker.brokerEpoch() : 0);
        }
        cluster.activate();
        return snapshot.records();
    }

    /** From now on, the image is that of a node that has loaded a snapshot. */
    void readSnapshot(List<ApiMessageAndVersion> records) {
        MetadataDelta delta = new MetadataDelta.Builder().setImage(MetadataImage.EMPTY).build();
        records.forEach(record -> delta.replay(record.message()));
        image = delta.apply(MetadataProvenance.EMPTY);
    }

    private void failOver() {
        loadSnapshot();
        for (int broker = 0; broker < epochs.size(); broker++) {
            cluster.heartbeatManager().touch(broker, !cluster.isUnfenced(broker), CAUGHT_UP);
        }
    }

    /** The state as JSON. It is written by hand, which takes a fraction of the time that Jackson needs. */
    private String state(Errors error, String exception) {
        Uuid topic = replication.getTopicId(TOPIC);
        StringJoiner partitions = new StringJoiner(",", "[", "]");
        for (int index = 0; topic != null && replication.getPartition(topic, index) != null; index++) {
            PartitionRegistration it = replication.getPartition(topic, index);
            partitions.add("[" + (it.leader < 0 ? null : it.leader) + "," + it.leaderEpoch + "," + it.partitionEpoch
                + "," + Arrays.toString(it.replicas) + "," + Arrays.toString(it.isr) + "," + Arrays.toString(it.elr)
                + "," + Arrays.toString(it.addingReplicas) + "," + Arrays.toString(it.removingReplicas) + "]");
        }
        List<Integer> unfenced = new ArrayList<>();
        for (int broker = 0; broker < epochs.size(); broker++) {
            if (cluster.isActive(broker)) {
                unfenced.add(broker);
            }
        }
        Map<String, String> settings = configs.currentTopicConfig(TOPIC);
        return "[\"" + error.name() + "\"," + (exception == null ? null : TextNode.valueOf(exception)) + "," + topics.size()
            + "," + partitions + "," + settings.getOrDefault(MIN_ISR, "0") + "," + settings.getOrDefault(UNCLEAN, "false")
            + "," + features.isElrFeatureEnabled() + "," + unfenced + "]";
    }

    // --------------------------------------------------------------------------------------------------------- brokers

    private static Uuid dataDirectory(int broker) {
        return new Uuid(7, 1000 + broker);
    }

    long epochOf(int broker) {
        return cluster.registration(broker).epoch();
    }

    private void register(int broker, boolean isClean) {
        Uuid incarnation = new Uuid(1000 + broker, epochs.get(broker).size());
        register(broker, incarnation, isClean ? epochOf(broker) : -1, List.of(dataDirectory(broker)));
        epochs.get(broker).add(epochOf(broker));
    }

    private void register(int broker, Uuid incarnation, long previousEpoch, List<Uuid> directories) {
        var request = new BrokerRegistrationRequestData().setClusterId("c").setBrokerId(broker)
            .setPreviousBrokerEpoch(previousEpoch).setIncarnationId(incarnation).setLogDirs(directories);
        request.listeners().add(new BrokerRegistrationRequestData.Listener().setName("PLAINTEXT").setHost("broker").setPort(9092));
        short version = MetadataVersion.latestProduction().featureLevel();
        request.features().add(new BrokerRegistrationRequestData.Feature()
            .setName(METADATA_VERSION).setMinSupportedVersion(version).setMaxSupportedVersion(version));
        request.features().add(new BrokerRegistrationRequestData.Feature()
            .setName(ELR_VERSION).setMinSupportedVersion((short) 0).setMaxSupportedVersion((short) 1));
        commit(call(cluster, "registerBroker", request, (long) log.size(), features.finalizedFeatures(Long.MAX_VALUE)));
    }

    private BrokerHeartbeatRequestData heartbeatOf(int broker) {
        return new BrokerHeartbeatRequestData()
            .setBrokerId(broker).setBrokerEpoch(epochOf(broker)).setWantFence(false).setCurrentMetadataOffset(CAUGHT_UP);
    }

    private BrokerHeartbeatReply heartbeat(BrokerHeartbeatRequestData request) {
        int broker = request.brokerId();
        cluster.trackBrokerHeartbeat(broker, request.brokerEpoch());
        BrokerHeartbeatReply reply = commit(replication.processBrokerHeartbeat(request, 0));
        if (reply.inControlledShutdown()) {
            cluster.heartbeatManager().maybeUpdateControlledShutdownOffset(broker, log.size());
        } else if (!reply.isFenced()) {
            // As the next heartbeat would: the shutdown of other brokers waits for this one's offset.
            cluster.heartbeatManager().touch(broker, false, CAUGHT_UP);
        }
        return reply;
    }

    private void shutDown(int broker) {
        if (!heartbeat(heartbeatOf(broker).setWantShutDown(true)).shouldShutDown()) {
            heartbeat(heartbeatOf(broker).setWantShutDown(true));
        }
        expireSession(broker); // so that its next incarnation may register
    }

    private void expireSession(int broker) {
        cluster.heartbeatManager().tracker().updateContactTime(new BrokerIdAndEpoch(broker, epochOf(broker)), LONG_AGO);
        commit(replication.maybeFenceOneStaleBroker());
    }

    /**
     * A broker has one log directory, so that its replicas need no AssignReplicasToDirs. It would halt without any, so
     * it first amends its registration by a second, empty one.
     */
    private void failDisk(int broker) {
        Uuid spare = new Uuid(8, 1000 + broker);
        register(broker, cluster.registration(broker).incarnationId(), -1, List.of(dataDirectory(broker), spare));
        heartbeat(heartbeatOf(broker).setOfflineLogDirs(List.of(dataDirectory(broker))));
    }

    // ---------------------------------------------------------------------------------------------------------- topics

    private void createTopic(String name, JsonNode assignment, String minIsr) {
        var topic = new CreateTopicsRequestData.CreatableTopic().setName(name).setNumPartitions(-1).setReplicationFactor((short) -1);
        for (int partition = 0; partition < assignment.size(); partition++) {
            topic.assignments().add(new CreateTopicsRequestData.CreatableReplicaAssignment()
                .setPartitionIndex(partition).setBrokerIds(integers(assignment.get(partition))));
        }
        topic.configs().add(new CreateTopicsRequestData.CreatableTopicConfig().setName(MIN_ISR).setValue(minIsr));
        var request = new CreateTopicsRequestData();
        request.topics().add(topic);
        CreateTopicsResponseData response = commit(call(replication, "createTopics", CONTEXT, request, Set.of()));
        observe(response, response.highestSupportedVersion());
        Errors.forCode(response.topics().find(name).errorCode()).maybeThrow();
        topics.add(replication.getTopicId(name));
    }

    private void configure(String minIsr, String allowsUnclean) {
        var changes = Map.of(
            MIN_ISR, Map.entry(AlterConfigOp.OpType.SET, minIsr), UNCLEAN, Map.entry(AlterConfigOp.OpType.SET, allowsUnclean));
        ApiError error = commit(call(configs, "incrementalAlterConfig", new ConfigResource(ConfigResource.Type.TOPIC, TOPIC), changes, false));
        requireSuccess(error);
    }

    private void switchElr(boolean isEnabled) {
        var level = Map.of(ELR_VERSION, (short) (isEnabled ? 1 : 0));
        var type = Map.of(ELR_VERSION, isEnabled ? FeatureUpdate.UpgradeType.UPGRADE : FeatureUpdate.UpgradeType.SAFE_DOWNGRADE);
        requireSuccess(commit(call(configs, "updateFeatures", level, type, false)));
    }

    private static void requireSuccess(ApiError error) {
        if (error.isFailure()) {
            throw error.exception();
        }
    }

    private void elect(String topic, int partition, boolean isUnclean) {
        ElectionType type = isUnclean ? ElectionType.UNCLEAN : ElectionType.PREFERRED;
        var request = new ElectLeadersRequestData().setElectionType(type.value);
        request.topicPartitions().add(new ElectLeadersRequestData.TopicPartitions().setTopic(topic).setPartitions(List.of(partition)));
        ElectLeadersResponseData response = commit(replication.electLeaders(request));
        observe(response, response.highestSupportedVersion());
    }

    private Errors reassign(String name, int index, JsonNode target) {
        var partition = new AlterPartitionReassignmentsRequestData.ReassignablePartition()
            .setPartitionIndex(index).setReplicas(target.isNull() ? null : integers(target));
        var topic = new AlterPartitionReassignmentsRequestData.ReassignableTopic().setName(name).setPartitions(List.of(partition));
        AlterPartitionReassignmentsResponseData response =
            commit(replication.alterPartitionReassignments(new AlterPartitionReassignmentsRequestData().setTopics(List.of(topic))));
        observe(response, response.highestSupportedVersion());
        Errors error = Errors.forCode(response.responses().get(0).partitions().get(0).errorCode());
        if (error == Errors.UNKNOWN_SERVER_ERROR) {
            throw new IllegalStateException("AlterPartitionReassignments gets UNKNOWN_SERVER_ERROR");
        }
        return error;
    }

    private Errors alterPartition(JsonNode event) {
        List<AlterPartitionRequestData.BrokerState> members = new ArrayList<>();
        for (int member : integers(event.get("isr"))) {
            boolean isNew = member == event.get("new_member").asInt(-1);
            long epoch = isNew ? epochs.get(member).get(event.get("new_member_session").asInt()) : -1;
            members.add(new AlterPartitionRequestData.BrokerState().setBrokerId(member).setBrokerEpoch(epoch));
        }
        var partition = new AlterPartitionRequestData.PartitionData().setPartitionIndex(event.get("partition").asInt())
            .setLeaderEpoch(event.get("leader_epoch").asInt()).setPartitionEpoch(event.get("partition_epoch").asInt())
            .setNewIsrWithEpochs(members);
        var topic = new AlterPartitionRequestData.TopicData()
            .setTopicId(topics.get(event.get("topic").asInt() - 1)).setPartitions(List.of(partition));
        int leader = event.get("leader").asInt();
        var request = new AlterPartitionRequestData().setBrokerId(leader).setBrokerEpoch(epochOf(leader)).setTopics(List.of(topic));
        AlterPartitionResponseData response = commit(replication.alterPartition(CONTEXT, request));
        observe(response, response.highestSupportedVersion());
        return Errors.forCode(response.topics().get(0).partitions().get(0).errorCode());
    }
}
