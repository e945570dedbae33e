package org.apache.kafka.controller;

import com.fasterxml.jackson.databind.JsonNode;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import kafka.coordinator.transaction.*;
import logproof.Driver;
import org.apache.kafka.clients.ClientResponse;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.message.AddPartitionsToTxnResponseData;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.record.internal.*;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.utils.internals.ProducerIdAndEpoch;
import org.apache.kafka.common.utils.internals.LogContext;
import org.apache.kafka.controller.BrokerDriver.Message;
import org.apache.kafka.coordinator.transaction.PendingCompleteTxn;
import org.apache.kafka.coordinator.transaction.TransactionConfig;
import org.apache.kafka.coordinator.transaction.TxnTransitMetadata;
import org.apache.kafka.coordinator.transaction.generated.TransactionLogKey;
import org.apache.kafka.coordinator.transaction.generated.TransactionLogValue;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.TopicImage;
import org.apache.kafka.image.TopicsDelta;
import org.apache.kafka.server.common.RequestLocal;
import org.apache.kafka.server.common.TransactionVersion;
import org.apache.kafka.server.transaction.AddPartitionsToTxnManager;
import org.apache.kafka.server.util.RequestAndCompletionHandler;
import org.apache.kafka.storage.internals.log.AppendOrigin;
import org.apache.kafka.storage.internals.log.UnifiedLog;
import scala.Option;
import scala.jdk.javaapi.CollectionConverters;
import scala.runtime.BoxedUnit;

/**
 * Kafka's transaction coordinator on a broker's ReplicaManager, for one partition.
 *
 * The handlers of WriteTxnMarkers and AddPartitionsToTxn stand in for those of KafkaApis.
 */
class DrivenTransactions {
    static final String TRANSACTIONAL_ID = "id";
    private static final TopicPartition PARTITION = DrivenBroker.PARTITION;
    private static final int TRANSACTION_TIMEOUT_MS = 60_000;
    private static final int ID_EXPIRATION_MS = 3_600_000;
    private static final TransactionConfig CONFIG =
        new TransactionConfig(ID_EXPIRATION_MS, 900_000, 1, (short) 3, 1 << 20, 1 << 16, 2, 10_000, 3_600_000, false, 30_000);

    final AddPartitionsToTxnManager verifier;
    private final DrivenBroker broker;
    private final BrokerDriver driver;
    private TransactionMarkerChannelManager markers;
    TransactionCoordinator coordinator;
    /** Up to this offset, the records of the coordinator's log have been observed. */
    private long observedEnd;
    private TransactionStateManager states;

    DrivenTransactions(DrivenBroker broker) {
        this.broker = broker;
        driver = broker.driver;
        verifier = new AddPartitionsToTxnManager(broker.config, null, broker.cache, id -> 0, driver.clock) {
            public void wakeup() {}
        };
    }

    /** Creates the coordinator, once the broker has its ReplicaManager. */
    void start() {
        states = new TransactionStateManager(
            broker.id, broker.scheduler, broker.replicas, broker.cache, CONFIG, driver.clock, new Metrics(driver.clock)) {
            /** Only observes each write, and its result. */
            public void appendTransactionToLog(String id, int epoch, TxnTransitMetadata record, scala.Function1<Errors, BoxedUnit> complete,
                                               scala.Function1<Errors, Object> isRetried, RequestLocal local) {
                report(record, null);
                super.appendTransactionToLog(id, epoch, record, error -> {
                    report(record, error.name());
                    return complete.apply(error);
                }, isRetried, local);
            }
        };
        markers = new TransactionMarkerChannelManager(broker.config, broker.cache, null, states, driver.clock) {
            public synchronized void start() {}

            public void wakeup() {}

            /** Only observes the cause of the finding skipped-marker. */
            public void addTxnMarkersToBrokerQueue(long id, short epoch, TransactionResult result, PendingCompleteTxn transaction,
                                                   scala.collection.immutable.Set<TopicPartition> partitions) {
                var endpoint = broker.cache.getPartitionLeaderEndpoint(PARTITION.topic(), PARTITION.partition(), broker.config.interBrokerListenerName());
                driver.skipsMarker |= partitions.contains(PARTITION) && endpoint.isEmpty() && broker.knowsNoLeader();
                super.addTxnMarkersToBrokerQueue(id, epoch, result, transaction, partitions);
            }
        };
        coordinator = new TransactionCoordinator(
            CONFIG, broker.scheduler, () -> () -> driver.producerIds++, states, markers, driver.clock, new LogContext());
        coordinator.startup(() -> 1, false);
    }

    private void report(TxnTransitMetadata record, String result) {
        int partitions = record.topicPartitions().stream().mapToInt(it -> 1 << it.partition()).sum();
        var fields = List.of(record.txnState().name(), record.producerId(), record.producerEpoch(), record.nextProducerId(), partitions);
        driver.transactionWrites.add(Arrays.asList(fields, result));
    }

    /** Observes the records that the broker has appended to the coordinator's log as its leader. */
    void observeLog() {
        var partition = broker.replicas.onlinePartition(new TopicPartition(BrokerDriver.TRANSACTIONS_TOPIC, 0));
        if (!Driver.IS_COMPARED || partition.isEmpty() || partition.get().log().isEmpty()) {
            return;
        }
        UnifiedLog log = partition.get().log().get();
        if (partition.get().isLeader() && log.logEndOffset() > observedEnd) {
            log.logSegments().forEach(segment -> segment.log().batches().forEach(batch -> {
                if (batch.lastOffset() >= observedEnd) {
                    batch.forEach(record -> observeRecord(record.key(), record.value()));
                }
            }));
        }
        observedEnd = log.logEndOffset();
    }

    private static void observeRecord(ByteBuffer key, ByteBuffer value) {
        short keyVersion = key.getShort();
        Driver.observe(new TransactionLogKey(new ByteBufferAccessor(key), keyVersion), keyVersion);
        if (value != null) {
            short version = value.getShort();
            Driver.observe(new TransactionLogValue(new ByteBufferAccessor(value), version), version);
        }
    }

    /** Tells the coordinator of elections, as BrokerMetadataPublisher does. */
    void applyDelta(TopicsDelta delta, MetadataImage image) {
        TopicImage topic = image.topics().getTopic(BrokerDriver.TRANSACTIONS_TOPIC);
        if (topic != null && delta.changedTopic(topic.id()) != null) {
            var changes = delta.changedTopic(topic.id()).localChanges(broker.id);
            changes.deletes().forEach(partition -> coordinator.onResignation(0, Option.empty()));
            changes.electedLeaders().forEach((partition, info) -> coordinator.onElection(0, info.partition().leaderEpoch));
            changes.followers().forEach((partition, info) -> coordinator.onResignation(0, Option.apply(info.partition().leaderEpoch)));
        }
    }

    /** Stands for thousands of InitProducerId requests. The next such request writes its epoch to the log. */
    void skipEpochs(short epoch) {
        states.getTransactionState(TRANSACTIONAL_ID).toOption().get().get().transactionMetadata().setProducerEpoch(epoch);
    }

    void runTimers() {
        states.removeExpiredTransactionalIds();
        coordinator.abortTimedOutTransactions(transaction -> (error, id, epoch) -> BoxedUnit.UNIT);
    }

    // --------------------------------------------------------------------------------------------------------- clients

    void handle(JsonNode request, Consumer<Map<String, Object>> respond) {
        long producerId = request.path("producer_id").asLong();
        short epoch = (short) request.path("epoch").asInt();
        TransactionVersion version = request.path("version").asInt() == 2 ? TransactionVersion.TV_2 : TransactionVersion.TV_0;
        var current = Option.apply(request.has("epoch") ? new ProducerIdAndEpoch(producerId, epoch) : null);
        RequestLocal local = RequestLocal.noCaching();
        int timeoutMs = request.path("timeout_ms").asInt(TRANSACTION_TIMEOUT_MS);
        Set<TopicPartition> partitions = new HashSet<>(request.has("partitions") ? Set.of() : Set.of(PARTITION));
        request.path("partitions").forEach(index -> partitions.add(new TopicPartition(PARTITION.topic(), index.asInt())));
        switch (request.get("api").asText()) {
            case "InitProducerId" -> coordinator.handleInitProducerId(TRANSACTIONAL_ID, timeoutMs, false, false, current,
                result -> respond(respond, result.error(), result.producerId(), result.producerEpoch()), local);
            case "AddPartitionsToTxn" -> coordinator.handleAddPartitionsToTransaction(TRANSACTIONAL_ID, producerId, epoch, partitions,
                error -> respond(respond, error, producerId, epoch), version, local);
            case "VerifyPartitions" -> coordinator.handleVerifyPartitionsInTransaction(TRANSACTIONAL_ID, producerId, epoch, partitions, result -> {
                Errors error = AddPartitionsToTxnResponse.errorsForTransaction(result.topicResults()).values().iterator().next();
                return respond(respond, error, producerId, epoch);
            });
            case "DescribeTransactions" -> {
                var found = coordinator.handleDescribeTransactions(TRANSACTIONAL_ID);
                int added = found.topics().stream().flatMap(topic -> topic.partitions().stream()).mapToInt(index -> 1 << index).sum();
                respond.accept(Map.of("error", Errors.forCode(found.errorCode()).name(), "producer_id", found.producerId(),
                    "epoch", found.producerEpoch(), "state", found.transactionState(), "partitions", added, "timeout_ms", found.transactionTimeoutMs()));
            }
            case "EndTxn" -> coordinator.handleEndTransaction(TRANSACTIONAL_ID, producerId, epoch,
                TransactionResult.forId(request.get("commits").asBoolean()), version,
                (error, newId, newEpoch) -> respond(respond, error, newId, newEpoch), local);
            default -> throw new Driver.DoesNotFit("unknown request " + request);
        }
    }

    private static BoxedUnit respond(Consumer<Map<String, Object>> respond, Errors error, Object producerId, Object epoch) {
        respond.accept(Map.of("error", error.name(), "producer_id", producerId, "epoch", epoch));
        return BoxedUnit.UNIT;
    }

    // ------------------------------------------------------------------------------------------------- between brokers

    void poll() {
        send("WriteTxnMarkers", markers.generateRequests(), (request, respond) ->
            driver.brokers.get(request.destination.id()).transactions.writeMarkers((WriteTxnMarkersRequest) request.request.build(), respond));
        send("AddPartitionsToTxn", verifier.generateRequests(), (request, respond) ->
            driver.brokers.get(request.destination.id()).transactions.addOrVerify((AddPartitionsToTxnRequest) request.request.build(), respond));
    }

    private void send(String kind, Collection<RequestAndCompletionHandler> requests,
                      BiConsumer<RequestAndCompletionHandler, Consumer<AbstractResponse>> handler) {
        for (RequestAndCompletionHandler request : requests) {
            if (Driver.IS_COMPARED) {
                AbstractRequest sent = request.request.build();
                Driver.observe(sent.data(), sent.version());
            }
            Consumer<AbstractResponse> complete = response -> {
                var header = new RequestHeader(request.request.apiKey(), request.request.latestAllowedVersion(), "broker", 0);
                boolean isDisconnected = response == null;
                request.handler.onComplete(new ClientResponse(
                    header, null, request.destination.idString(), driver.now, driver.now, isDisconnected, null, null, response));
            };
            driver.send(new Message(kind, broker, request.destination.id(),
                message -> handler.accept(request, response -> driver.respond(message, () -> complete.accept(response))),
                () -> complete.accept(null)));
        }
    }

    private void writeMarkers(WriteTxnMarkersRequest request, Consumer<AbstractResponse> respond) {
        Map<Long, Map<TopicPartition, Errors>> errors = new HashMap<>();
        int[] waiting = {request.markers().size()};
        for (var marker : request.markers()) {
            Consumer<Errors> complete = error -> {
                errors.put(marker.producerId(), Map.of(PARTITION, error));
                if (--waiting[0] == 0) {
                    respond.accept(new WriteTxnMarkersResponse(errors));
                }
            };
            if (broker.replicas.onlinePartition(PARTITION).isEmpty()) {
                complete.accept(Errors.UNKNOWN_TOPIC_OR_PARTITION);
                continue;
            }
            var type = marker.transactionResult() == TransactionResult.COMMIT ? ControlRecordType.COMMIT : ControlRecordType.ABORT;
            var batch = MemoryRecords.withEndTransactionMarker(
                driver.nextTimestamp(), marker.producerId(), marker.producerEpoch(), new EndTransactionMarker(type, marker.coordinatorEpoch()));
            var partition = broker.replicas.topicIdPartition(PARTITION);
            broker.replicas.appendRecords(30_000, (short) -1, true, AppendOrigin.COORDINATOR, CollectionConverters.asScala(Map.of(partition, batch)),
                results -> {
                    complete.accept(results.values().iterator().next().error);
                    return BoxedUnit.UNIT;
                }, stats -> BoxedUnit.UNIT, RequestLocal.noCaching(), CollectionConverters.asScala(Map.of()), marker.transactionVersion());
        }
    }

    void addOrVerify(AddPartitionsToTxnRequest request, Consumer<AbstractResponse> respond) {
        List<AddPartitionsToTxnResponseData.AddPartitionsToTxnResult> done = new ArrayList<>();
        scala.Function1<AddPartitionsToTxnResponseData.AddPartitionsToTxnResult, BoxedUnit> complete = result -> {
            done.add(result);
            if (done.size() == request.data().transactions().size()) {
                var response = new AddPartitionsToTxnResponseData();
                response.resultsByTransaction().addAll(done);
                respond.accept(new AddPartitionsToTxnResponse(response));
            }
            return BoxedUnit.UNIT;
        };
        for (var transaction : request.data().transactions()) {
            String id = transaction.transactionalId();
            Set<TopicPartition> partitions = new HashSet<>(AddPartitionsToTxnRequest.getPartitions(transaction.topics()));
            if (transaction.verifyOnly()) {
                coordinator.handleVerifyPartitionsInTransaction(id, transaction.producerId(), transaction.producerEpoch(), partitions, complete);
            } else {
                coordinator.handleAddPartitionsToTransaction(id, transaction.producerId(), transaction.producerEpoch(), partitions,
                    error -> complete.apply(request.errorResponseForTransaction(id, error)),
                    TransactionVersion.transactionVersionForAddPartitionsToTxn(request), RequestLocal.noCaching());
            }
        }
    }
}
