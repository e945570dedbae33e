package org.apache.kafka.controller;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.AbstractMap;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import logproof.Driver;
import logproof.Wire;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.FeatureUpdate;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.errors.InvalidRequestException;
import org.apache.kafka.common.errors.StaleBrokerEpochException;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.requests.ApiError;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.metadata.BrokerHeartbeatReply;
import org.apache.kafka.metadata.BrokerRegistrationReply;
import org.apache.kafka.metadata.PartitionRegistration;

/**
 * The controller behind the requests of Kafka's schemas, with a clock that moves. It stands in for Kafka's ControllerApis
 * and QuorumController. systems/apache_kafka/classes/controller_requests/ has the events and the state.
 */
class ControllerApis {
    private static final long LATEST = Long.MAX_VALUE;
    private static final int TASK_RUNS_MAX = 100;

    private final ControllerDriver driver;

    ControllerApis(ControllerDriver driver) {
        this.driver = driver;
    }

    Map<String, Object> perform(JsonNode event) {
        Map<String, Object> result = new HashMap<>();
        try {
            switch (event.get("controller").asText()) {
                case "Begin" -> driver.begin(0);
                case "Wait" -> driver.nowMs += event.get("ms").asLong();
                case "FenceStaleBrokers" -> repeat("maybeFenceOneStaleBroker");
                case "BalanceLeaders" -> repeat("maybeBalancePartitionLeaders");
                case "ElectUncleanLeaders" -> repeat("maybeElectUncleanLeaders");
                case "FailOver" -> driver.readSnapshot(driver.loadSnapshot());
                case "Request" -> result.put("response", respond(event));
                default -> throw new Driver.DoesNotFit("unknown event " + event);
            }
            describe(driver.readLog(), result);
        } catch (RuntimeException exception) {
            Driver.observeException(exception);
            return Map.of("exception", Driver.describe(exception));
        }
        return result;
    }

    /** Runs a periodic task for as long as it asks to run again. */
    private void repeat(String task) {
        for (int run = 0; run < TASK_RUNS_MAX && driver.<Boolean>commit(Driver.call(driver.replication, task)); run++) {
            // Its records are committed.
        }
    }

    private JsonNode respond(JsonNode event) {
        String api = event.get("api").asText();
        short version = (short) event.get("version").asInt();
        ApiMessage request = Wire.read(api, event.get("data"), version);
        JsonNode response;
        try {
            response = Wire.write(handle(request, version), version);
        } catch (ApiException refusal) {
            response = Wire.refusal(api, request, version, refusal);
        }
        Driver.observe(api + "Response", response);
        return response;
    }

    private ApiMessage handle(ApiMessage request, short version) {
        var header = new RequestHeaderData().setRequestApiVersion(version);
        var context = new ControllerRequestContext(header, KafkaPrincipal.ANONYMOUS, OptionalLong.empty());
        ReplicationControlManager replication = driver.replication;
        if (request instanceof BrokerRegistrationRequestData data) return register(data, version);
        if (request instanceof BrokerHeartbeatRequestData data) return heartbeat(data);
        if (request instanceof CreatePartitionsRequestData data) return createPartitions(context, data);
        if (request instanceof DeleteTopicsRequestData data) return deleteTopics(context, data);
        if (request instanceof IncrementalAlterConfigsRequestData data) return alterConfigs(data);
        if (request instanceof AlterConfigsRequestData data) return replaceConfigs(data);
        if (request instanceof UpdateFeaturesRequestData data) return updateFeatures(data);
        if (request instanceof AlterPartitionRequestData data) return driver.commit(replication.alterPartition(context, normalized(data, version)));
        if (request instanceof AlterPartitionReassignmentsRequestData data) return driver.commit(replication.alterPartitionReassignments(data));
        if (request instanceof ListPartitionReassignmentsRequestData data) return replication.listPartitionReassignments(data.topics(), LATEST);
        if (request instanceof ElectLeadersRequestData data) return driver.commit(replication.electLeaders(data));
        if (request instanceof AssignReplicasToDirsRequestData data) return driver.commit(replication.handleAssignReplicasToDirs(data));
        if (request instanceof CreateTopicsRequestData data) {
            return driver.commit(Driver.call(replication, "createTopics", context, data, Set.of("t", "u")));
        }
        if (request instanceof UnregisterBrokerRequestData data) {
            driver.commit(replication.unregisterBroker(data.brokerId()));
            return new UnregisterBrokerResponseData();
        }
        throw new Driver.DoesNotFit("unknown request " + request);
    }

    /** The controller reads the ISR of an older version from the field of the newer one. */
    private static AlterPartitionRequestData normalized(AlterPartitionRequestData request, short version) {
        request.topics().forEach(topic -> topic.partitions().forEach(partition -> partition.newIsr().forEach(broker ->
            partition.newIsrWithEpochs().add(new AlterPartitionRequestData.BrokerState().setBrokerId(broker)))));
        return request;
    }

    private <T> T commitUnless(boolean onlyValidates, Object decision) {
        return driver.commit(onlyValidates ? ((ControllerResult<?>) decision).withoutRecords() : decision);
    }

    private ApiMessage register(BrokerRegistrationRequestData request, short version) {
        BrokerRegistrationReply reply = driver.commit(Driver.call(driver.cluster, "registerBroker",
            request, (long) driver.log.size(), driver.features.finalizedFeatures(LATEST), version >= 3));
        return new BrokerRegistrationResponseData().setBrokerEpoch(reply.epoch());
    }

    private ApiMessage heartbeat(BrokerHeartbeatRequestData request) {
        int broker = request.brokerId();
        driver.cluster.trackBrokerHeartbeat(broker, request.brokerEpoch());
        long registered = driver.cluster.registerBrokerRecordOffset(broker).orElseThrow(() -> new StaleBrokerEpochException("unregistered"));
        BrokerHeartbeatReply reply = driver.commit(driver.replication.processBrokerHeartbeat(request, registered));
        if (reply.inControlledShutdown()) {
            driver.cluster.heartbeatManager().maybeUpdateControlledShutdownOffset(broker, driver.log.size() - 1);
        }
        return new BrokerHeartbeatResponseData()
            .setIsCaughtUp(reply.isCaughtUp()).setIsFenced(reply.isFenced()).setShouldShutDown(reply.shouldShutDown());
    }

    private ApiMessage createPartitions(ControllerRequestContext context, CreatePartitionsRequestData request) {
        if (request.topics().isEmpty()) {
            return new CreatePartitionsResponseData();
        }
        Object decision = driver.replication.createPartitions(context, new ArrayList<>(request.topics()));
        return new CreatePartitionsResponseData().setResults(commitUnless(request.validateOnly(), decision));
    }

    private ApiMessage deleteTopics(ControllerRequestContext context, DeleteTopicsRequestData request) {
        Set<String> names = new TreeSet<>(request.topicNames());
        Set<Uuid> ids = new TreeSet<>();
        request.topics().forEach(topic -> {
            if (topic.name() == null) {
                ids.add(topic.topicId());
            } else {
                names.add(topic.name());
            }
        });
        var response = new DeleteTopicsResponseData();
        new TreeMap<>(driver.replication.findTopicIds(LATEST, names)).forEach((name, found) -> {
            if (found.isError()) {
                response.responses().add(new DeleteTopicsResponseData.DeletableTopicResult().setName(name).setErrorCode(found.error().error().code()));
            } else {
                ids.add(found.result());
            }
        });
        var known = driver.replication.findTopicNames(LATEST, ids);
        Map<Uuid, ApiError> errors = ids.isEmpty() ? Map.of() : driver.commit(driver.replication.deleteTopics(context, ids));
        ids.forEach(id -> response.responses().add(new DeleteTopicsResponseData.DeletableTopicResult()
            .setName(known.get(id).isError() ? "" : known.get(id).result()).setTopicId(id).setErrorCode(errors.get(id).error().code())));
        return response;
    }

    private static ConfigResource resource(byte type, String name) {
        if (type == ConfigResource.Type.BROKER.id() && !name.matches("[0-9]*")) {
            throw new InvalidRequestException("the name of a broker is its id");
        }
        return new ConfigResource(ConfigResource.Type.forId(type), name);
    }

    private ApiMessage alterConfigs(IncrementalAlterConfigsRequestData request) {
        Map<ConfigResource, Map<String, Map.Entry<AlterConfigOp.OpType, String>>> changes = new LinkedHashMap<>();
        for (var one : request.resources()) {
            var entries = changes.computeIfAbsent(resource(one.resourceType(), one.resourceName()), key -> new TreeMap<>());
            one.configs().forEach(it -> entries.put(it.name(), new AbstractMap.SimpleEntry<>(AlterConfigOp.OpType.forId(it.configOperation()), it.value())));
        }
        Map<ConfigResource, ApiError> errors = commitUnless(request.validateOnly(), Driver.call(driver.configs, "incrementalAlterConfigs", changes, false));
        var response = new IncrementalAlterConfigsResponseData();
        errors.forEach((it, error) -> response.responses().add(new IncrementalAlterConfigsResponseData.AlterConfigsResourceResponse()
            .setResourceType(it.type().id()).setResourceName(it.name()).setErrorCode(error.error().code()).setErrorMessage(error.message())));
        return response;
    }

    private ApiMessage replaceConfigs(AlterConfigsRequestData request) {
        Map<ConfigResource, Map<String, String>> configs = new LinkedHashMap<>();
        for (var one : request.resources()) {
            var entries = configs.computeIfAbsent(resource(one.resourceType(), one.resourceName()), key -> new TreeMap<>());
            one.configs().forEach(it -> entries.put(it.name(), it.value()));
        }
        Map<ConfigResource, ApiError> errors = commitUnless(request.validateOnly(), Driver.call(driver.configs, "legacyAlterConfigs", configs, false));
        var response = new AlterConfigsResponseData();
        errors.forEach((it, error) -> response.responses().add(new AlterConfigsResponseData.AlterConfigsResourceResponse()
            .setResourceType(it.type().id()).setResourceName(it.name()).setErrorCode(error.error().code()).setErrorMessage(error.message())));
        return response;
    }

    private ApiMessage updateFeatures(UpdateFeaturesRequestData request) {
        Map<String, Short> levels = new TreeMap<>();
        Map<String, FeatureUpdate.UpgradeType> types = new TreeMap<>();
        for (var update : request.featureUpdates()) {
            levels.put(update.feature(), update.maxVersionLevel());
            types.put(update.feature(), update.allowDowngrade() ? FeatureUpdate.UpgradeType.SAFE_DOWNGRADE : FeatureUpdate.UpgradeType.fromCode(update.upgradeType()));
        }
        ApiError error = driver.commit(Driver.call(driver.configs, "updateFeatures", levels, types, request.validateOnly()));
        return new UpdateFeaturesResponseData().setErrorCode(error.error().code()).setErrorMessage(error.message());
    }

    /** The metadata that brokers have, and the partitions of which the controller itself has another state. */
    private void describe(MetadataImage image, Map<String, Object> result) {
        Map<Integer, Object> brokers = new TreeMap<>();
        image.cluster().brokers().forEach((id, it) -> brokers.put(id,
            List.of(it.epoch(), it.fenced(), it.inControlledShutdown(), it.incarnationId().toString(), texts(it.directories()))));
        Map<String, Object> topics = new TreeMap<>();
        List<String> differing = new ArrayList<>();
        image.topics().topicsByName().forEach((name, topic) -> {
            Map<Integer, Object> partitions = new TreeMap<>();
            topic.partitions().forEach((index, it) -> {
                partitions.put(index, List.of(it.leader, it.leaderEpoch, it.partitionEpoch, it.replicas, it.isr, it.elr, it.lastKnownElr,
                    it.addingReplicas, it.removingReplicas, it.leaderRecoveryState.value(), texts(Arrays.asList(it.directories))));
                PartitionRegistration own = driver.replication.getPartition(topic.id(), index);
                if (own == null || own.leader != it.leader || own.partitionEpoch != it.partitionEpoch || !Arrays.equals(own.isr, it.isr)
                        || !Arrays.equals(own.elr, it.elr) || !Arrays.equals(own.replicas, it.replicas) || !Arrays.equals(own.directories, it.directories)) {
                    differing.add(name + "-" + index);
                }
            });
            topics.put(name, List.of(topic.id().toString(), partitions, image.configs().configMapForResource(new ConfigResource(ConfigResource.Type.TOPIC, name))));
        });
        result.put("offset", driver.log.size());
        result.put("brokers", brokers);
        result.put("topics", topics);
        result.put("features", image.features().finalizedVersions());
        result.put("metadata_version", image.features().metadataVersionOrThrow().featureLevel());
        result.put("defaults", image.configs().configMapForResource(new ConfigResource(ConfigResource.Type.BROKER, "")));
        result.put("differing", differing);
    }

    private static List<String> texts(Collection<Uuid> ids) {
        return ids.stream().map(Uuid::toString).toList();
    }
}
