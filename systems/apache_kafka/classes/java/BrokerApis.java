package org.apache.kafka.controller;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import kafka.coordinator.transaction.TransactionCoordinator;
import kafka.server.ReplicaManager;
import logproof.Driver;
import logproof.Wire;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.TopicIdPartition;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.record.internal.*;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.utils.internals.ProducerIdAndEpoch;
import org.apache.kafka.server.common.RequestLocal;
import org.apache.kafka.server.common.TransactionVersion;
import org.apache.kafka.server.storage.log.FetchIsolation;
import org.apache.kafka.server.storage.log.FetchParams;
import org.apache.kafka.server.transaction.AddPartitionsToTxnManager;
import scala.Option;
import scala.jdk.javaapi.CollectionConverters;
import scala.runtime.BoxedUnit;

/** One request of Kafka's schemas at a broker. It stands in for KafkaApis, without authorization, quotas and sessions. */
class BrokerApis {
    private final DrivenBroker broker;
    private final ReplicaManager replicas;
    private final TransactionCoordinator coordinator;
    private final String api;
    private final short version;
    private final Consumer<JsonNode> respond;
    private final RequestLocal local = RequestLocal.noCaching();

    BrokerApis(DrivenBroker broker, JsonNode event, Consumer<JsonNode> respond) {
        this.broker = broker;
        replicas = broker.replicas;
        coordinator = broker.transactions.coordinator;
        api = event.get("name").asText();
        version = (short) event.get("version").asInt();
        this.respond = response -> {
            Driver.observe(api + "Response", response);
            respond.accept(response);
        };
    }

    void handle(JsonNode fields) {
        ApiMessage request = Wire.read(api, fields, version);
        try {
            if (request instanceof ProduceRequestData data) produce(data);
            else if (request instanceof FetchRequestData data) fetch(data);
            else if (request instanceof ListOffsetsRequestData data) listOffsets(data);
            else if (request instanceof DeleteRecordsRequestData data) deleteRecords(data);
            else if (request instanceof OffsetForLeaderEpochRequestData data) findEpochs(data);
            else if (request instanceof DescribeProducersRequestData data) describeProducers(data);
            else if (request instanceof InitProducerIdRequestData data) initProducerId(data);
            else if (request instanceof AddPartitionsToTxnRequestData data) addPartitions(data);
            else if (request instanceof EndTxnRequestData data) endTransaction(data);
            else if (request instanceof DescribeTransactionsRequestData data) describeTransactions(data);
            else if (request instanceof ListTransactionsRequestData data) listTransactions(data);
            else throw new Driver.DoesNotFit("unknown request " + api);
        } catch (ApiException refusal) {
            respond.accept(Wire.refusal(api, request, version, refusal));
        }
    }

    private BoxedUnit send(ApiMessage response) {
        respond.accept(Wire.write(response, version));
        return BoxedUnit.UNIT;
    }

    /** A request names a topic either by its name or by its id. */
    private TopicIdPartition partition(String name, Uuid id, int index) {
        if (name.isEmpty()) {
            return new TopicIdPartition(id, index, broker.cache.getTopicName(id).orElse("unknown"));
        }
        return new TopicIdPartition(broker.cache.getTopicId(name), index, name);
    }

    private void produce(ProduceRequestData request) {
        Map<TopicIdPartition, MemoryRecords> batches = new LinkedHashMap<>();
        request.topicData().forEach(topic -> topic.partitionData().forEach(it ->
            batches.put(partition(topic.name(), topic.topicId(), it.index()), (MemoryRecords) it.records())));
        replicas.handleProduceAppend(request.timeoutMs(), request.acks(), false, request.transactionalId(), CollectionConverters.asScala(batches),
            results -> send(new ProduceResponse(CollectionConverters.asJava(results)).data()), stats -> BoxedUnit.UNIT, local,
            AddPartitionsToTxnManager.produceRequestVersionToTransactionSupportedOperation(version));
    }

    /** The response has the first and last offset, the leader epoch and the checksum of each batch in place of its bytes. */
    private void fetch(FetchRequestData request) {
        int replica = FetchRequest.replicaId(request);
        Map<TopicPartition, FetchRequest.PartitionData> wanted = new LinkedHashMap<>();
        request.topics().forEach(topic -> topic.partitions().forEach(it -> {
            TopicIdPartition partition = partition(topic.topic(), topic.topicId(), it.partition());
            wanted.put(partition.topicPartition(), new FetchRequest.PartitionData(partition.topicId(), it.fetchOffset(), it.logStartOffset(),
                it.partitionMaxBytes(), RequestUtils.getLeaderEpoch(it.currentLeaderEpoch()), RequestUtils.getLeaderEpoch(it.lastFetchedEpoch())));
        }));
        var isolation = FetchIsolation.of(replica, IsolationLevel.forId(request.isolationLevel()));
        var how = new FetchParams(replica, request.replicaState().replicaEpoch(), request.maxWaitMs(), request.minBytes(), request.maxBytes(),
            isolation, version >= 11 && replica < 0 ? DrivenBroker.CONSUMER : Optional.empty());
        broker.fetch(how, wanted, served -> respond.accept(describeFetched(served)));
    }

    static JsonNode describeFetched(Map<TopicPartition, FetchResponseData.PartitionData> served) {
        ObjectNode response = Driver.MAPPER.createObjectNode();
        ArrayNode partitions = response.putArray("partitions");
        served.forEach((partition, data) -> {
            ObjectNode fields = (ObjectNode) FetchResponseDataJsonConverter.PartitionDataJsonConverter.write(data.duplicate().setRecords(MemoryRecords.EMPTY), (short) 12);
            ArrayNode batches = fields.put("topic", partition.topic()).put("partitionIndex", partition.partition()).putArray("records");
            for (RecordBatch batch : ((MemoryRecords) data.records()).batches()) {
                batches.addArray().add(batch.baseOffset()).add(batch.lastOffset()).add(batch.partitionLeaderEpoch()).add(batch.checksum());
            }
            partitions.add(fields);
        });
        return response;
    }

    private void listOffsets(ListOffsetsRequestData request) {
        replicas.fetchOffset(CollectionConverters.asScala(request.topics()), CollectionConverters.asScala(Set.<TopicPartition>of()),
            IsolationLevel.forId(request.isolationLevel()), request.replicaId(), "", 0, version,
            (error, it) -> new ListOffsetsResponseData.ListOffsetsPartitionResponse().setPartitionIndex(it.partitionIndex()).setErrorCode(error.code()),
            topics -> send(new ListOffsetsResponseData().setTopics(new ArrayList<>(topics))), request.timeoutMs());
    }

    private void deleteRecords(DeleteRecordsRequestData request) {
        Map<TopicPartition, Object> offsets = new LinkedHashMap<>();
        request.topics().forEach(topic -> topic.partitions().forEach(it -> offsets.put(new TopicPartition(topic.name(), it.partitionIndex()), it.offset())));
        replicas.deleteRecords(request.timeoutMs(), CollectionConverters.asScala(offsets), results -> {
            var response = new DeleteRecordsResponseData();
            CollectionConverters.asJava(results).forEach((partition, result) -> {
                var topic = new DeleteRecordsResponseData.DeleteRecordsTopicResult().setName(partition.topic());
                topic.partitions().add(result.duplicate());
                response.topics().add(topic);
            });
            return send(response);
        }, false);
    }

    private void findEpochs(OffsetForLeaderEpochRequestData request) {
        var response = new OffsetForLeaderEpochResponseData();
        var found = replicas.lastOffsetForLeaderEpoch(CollectionConverters.asScala(new ArrayList<>(request.topics())));
        response.topics().addAll(CollectionConverters.asJava(found));
        send(response);
    }

    private void describeProducers(DescribeProducersRequestData request) {
        var response = new DescribeProducersResponseData();
        for (var topic : request.topics()) {
            var partitions = topic.partitionIndexes().stream().map(index -> replicas.activeProducerState(new TopicPartition(topic.name(), index)));
            response.topics().add(new DescribeProducersResponseData.TopicResponse().setName(topic.name()).setPartitions(partitions.toList()));
        }
        send(response);
    }

    private void initProducerId(InitProducerIdRequestData request) {
        boolean hasIdentity = request.producerId() != RecordBatch.NO_PRODUCER_ID && request.producerEpoch() != RecordBatch.NO_PRODUCER_EPOCH;
        var identity = Option.apply(hasIdentity ? new ProducerIdAndEpoch(request.producerId(), request.producerEpoch()) : null);
        coordinator.handleInitProducerId(request.transactionalId(), request.transactionTimeoutMs(), request.enable2Pc(), request.keepPreparedTxn(), identity,
            it -> send(new InitProducerIdResponseData().setErrorCode(it.error().code()).setProducerId(it.producerId()).setProducerEpoch(it.producerEpoch())), local);
    }

    private void addPartitions(AddPartitionsToTxnRequestData data) {
        AddPartitionsToTxnRequest request = new AddPartitionsToTxnRequest(data, version);
        broker.transactions.addOrVerify(version < 4 ? request.normalizeRequest() : request, response ->
            respond.accept(Wire.write(response.data(), (short) Math.max(version, 4))));
    }

    private void endTransaction(EndTxnRequestData request) {
        var transactionVersion = TransactionVersion.transactionVersionForEndTxn(new EndTxnRequest.Builder(request, true).build(version));
        coordinator.handleEndTransaction(request.transactionalId(), request.producerId(), request.producerEpoch(),
            TransactionResult.forId(request.committed()), transactionVersion,
            (error, id, epoch) -> send(new EndTxnResponseData().setErrorCode(error.code()).setProducerId((Long) id).setProducerEpoch((Short) epoch)), local);
    }

    private void describeTransactions(DescribeTransactionsRequestData request) {
        var states = request.transactionalIds().stream().map(coordinator::handleDescribeTransactions).toList();
        send(new DescribeTransactionsResponseData().setTransactionStates(states));
    }

    private void listTransactions(ListTransactionsRequestData request) {
        send(coordinator.handleListTransactions(CollectionConverters.asScala(new HashSet<Object>(request.producerIdFilters())).toSet(),
            CollectionConverters.asScala(new HashSet<>(request.stateFilters())).toSet(), request.durationFilter(), request.transactionalIdPattern()));
    }
}
