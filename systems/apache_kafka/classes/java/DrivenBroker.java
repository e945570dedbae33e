package org.apache.kafka.controller;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.File;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledFuture;
import java.util.function.Consumer;
import kafka.server.*;
import logproof.Driver;
import org.apache.kafka.clients.FetchSessionHandler;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.TopicIdPartition;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.errors.StaleBrokerEpochException;
import org.apache.kafka.common.message.AlterPartitionRequestData;
import org.apache.kafka.common.message.AlterPartitionResponseData;
import org.apache.kafka.common.message.FetchResponseData;
import org.apache.kafka.common.message.ListOffsetsRequestData.*;
import org.apache.kafka.common.message.ListOffsetsResponseData.ListOffsetsPartitionResponse;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.record.internal.*;
import org.apache.kafka.common.record.internal.Record;
import org.apache.kafka.common.replica.ClientMetadata;
import org.apache.kafka.common.requests.FetchRequest;
import org.apache.kafka.common.requests.ListOffsetsRequest;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.common.utils.internals.LogContext;
import org.apache.kafka.controller.BrokerDriver.Message;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.metadata.LeaderAndIsr;
import org.apache.kafka.metadata.LeaderRecoveryState;
import org.apache.kafka.server.DelayedActionQueue;
import org.apache.kafka.server.ReplicaFetch;
import org.apache.kafka.server.common.DirectoryEventHandler;
import org.apache.kafka.server.common.KRaftVersion;
import org.apache.kafka.server.common.OffsetAndEpoch;
import org.apache.kafka.server.common.RequestLocal;
import org.apache.kafka.server.config.ReplicationQuotaManagerConfig;
import org.apache.kafka.server.network.BrokerEndPoint;
import org.apache.kafka.server.partition.AlterPartitionManager;
import org.apache.kafka.server.purgatory.DelayedOperation;
import org.apache.kafka.server.purgatory.DelayedOperationPurgatory;
import org.apache.kafka.server.quota.*;
import org.apache.kafka.server.storage.log.FetchIsolation;
import org.apache.kafka.server.storage.log.FetchParams;
import org.apache.kafka.server.transaction.AddPartitionsToTxnManager.TransactionSupportedOperation;
import org.apache.kafka.server.util.FileLock;
import org.apache.kafka.server.util.Scheduler;
import org.apache.kafka.server.util.timer.Timer;
import org.apache.kafka.storage.internals.log.*;
import org.apache.kafka.storage.log.metrics.BrokerTopicStats;
import scala.Option;
import scala.Tuple2;
import scala.jdk.javaapi.CollectionConverters;
import scala.runtime.BoxedUnit;

/** One session of a broker: Kafka's ReplicaManager with its logs and fetchers, whose threads never start. */
class DrivenBroker implements AlterPartitionManager {
    static final TopicPartition PARTITION = new TopicPartition(ControllerDriver.TOPIC, 0);
    private static final int MEGABYTE = 1 << 20;
    private static final Map<String, KafkaConfig> CONFIGS = new HashMap<>();
    static final BrokerTopicStats STATS = new BrokerTopicStats(false);
    private static final Metrics METRICS = new Metrics();
    private static final Map<String, LogConfig> LOG_CONFIGS = new HashMap<>();
    /** With this, a consumer may fetch from a follower. */
    static final Optional<ClientMetadata> CONSUMER = Optional.of(new ClientMetadata.DefaultClientMetadata("", "", null, null, ""));
    private static final List<Object> DELETED = List.of("-", -1, -1);

    final BrokerDriver driver;
    final int id;
    final KafkaConfig config;
    final KRaftMetadataCache cache;
    final ReplicaManager replicas;
    final DrivenTransactions transactions;
    /** Runs what is scheduled once at the next poll. Periodic tasks are events. */
    final Scheduler scheduler = standIn(Scheduler.class, (self, method, arguments) -> schedule(method.getName(), arguments));
    boolean isRunning = true;
    private final long epoch;
    private final LogManager logs;
    private final ReplicationQuotaManager quota;
    private final List<Runnable> tasks = new ArrayList<>();
    private final List<Fetcher> fetchers = new ArrayList<>();
    private final Set<Object> partitionsWithIsrRequest = new HashSet<>();
    private MetadataImage image = MetadataImage.EMPTY;
    private int metadataOffset;
    private int isrResponses;

    /** Starts a broker that the controller has registered, on the files that it has left. */
    DrivenBroker(BrokerDriver driver, int id) throws Exception {
        this.driver = driver;
        this.id = id;
        epoch = driver.epochOf(id);
        File folder = new File(driver.folder, Integer.toString(id));
        config = CONFIGS.computeIfAbsent(folder.getPath(), path -> new KafkaConfig(Map.of(
            "node.id", Integer.toString(id), "process.roles", "broker", "log.dirs", path, "replica.fetch.backoff.ms", "0",
            "replica.lag.time.max.ms", "30000", // LAG_MS_MAX of the runs, whatever the default of the build is
            "controller.quorum.voters", "3000@controller:9093", "controller.listener.names", "CONTROLLER"), false));
        cache = new KRaftMetadataCache(id, () -> KRaftVersion.KRAFT_VERSION_1);
        var failures = new LogDirFailureChannel(1);
        boolean hasFiles = folder.exists();
        LogConfig logConfig = LOG_CONFIGS.computeIfAbsent(
            driver.minIsr, minIsr -> new LogConfig(Map.of("min.insync.replicas", minIsr, "segment.index.bytes", 1024, "retention.ms", driver.retentionMs)));
        int day = 86_400_000;
        logs = new LogManager(List.of(folder), List.of(), resource -> new Properties(), logConfig, new CleanerConfig(false), 1,
            day, day, day, day, day, new ProducerStateManagerConfig(day, true), day, scheduler, STATS, failures, driver.clock,
            false, 0, LogCleaner::new);
        if (hasFiles) {
            logs.loadLogs(logConfig, Map.of(), log -> false);
        }
        quota = new ReplicationQuotaManager(new ReplicationQuotaManagerConfig(), METRICS, QuotaType.FOLLOWER_REPLICATION, driver.clock);
        var quotas = new QuotaFactory.QuotaManagers(null, null, null, null, quota, quota, quota, Optional.empty());
        transactions = new DrivenTransactions(this);
        replicas = new ReplicaManager(config, METRICS, driver.clock, scheduler, logs, Option.empty(), quotas, cache, failures, this,
                STATS, purgatory(), purgatory(), purgatory(), purgatory(), purgatory(), purgatory(), () -> epoch,
                Option.apply(transactions.verifier), DirectoryEventHandler.NOOP, new DelayedActionQueue()) {
            public ReplicaFetcherManager createReplicaFetcherManager(Metrics metrics, Time time, ReplicationQuotaManager limit) {
                return new ReplicaFetcherManager(config(), this, metrics, time, limit, null, null) {
                    public ReplicaFetcherThread createFetcherThread(int number, BrokerEndPoint leader) {
                        return new Fetcher(leader, failedPartitions()).thread;
                    }
                };
            }
        };
        transactions.start();
    }

    static <T> T standIn(Class<T> type, InvocationHandler handler) {
        return type.cast(Proxy.newProxyInstance(DrivenBroker.class.getClassLoader(), new Class<?>[] {type}, handler));
    }

    private Object schedule(String method, Object[] arguments) {
        if (method.equals("scheduleOnce")) {
            tasks.add((Runnable) arguments[1]);
        }
        return standIn(ScheduledFuture.class, (self, called, given) -> true);
    }

    /** A purgatory in which nothing times out. */
    private static <T extends DelayedOperation> Option<DelayedOperationPurgatory<T>> purgatory() {
        return Option.apply(new DelayedOperationPurgatory<T>("p", standIn(Timer.class, (self, method, arguments) -> 0), 0, 1000, false, false));
    }

    // ---------------------------------------------------------------------------------------------------------- events

    /** All records up to an offset are one delta, as the metadata loader makes it of batches that arrive together. */
    void readMetadata(int offset) {
        MetadataDelta delta = new MetadataDelta.Builder().setImage(image).build();
        while (metadataOffset < offset) {
            delta.replay(driver.log.get(metadataOffset++));
        }
        image = delta.apply(new MetadataProvenance(metadataOffset, 0, driver.now, true));
        cache.setImage(image);
        if (delta.topicsDelta() != null) {
            replicas.applyDelta(delta.topicsDelta(), image);
            transactions.applyDelta(delta.topicsDelta(), image);
        }
    }

    /** Does one turn of each thread. */
    void poll() {
        List<Runnable> due = List.copyOf(tasks);
        tasks.clear();
        due.forEach(Runnable::run);
        List.copyOf(fetchers).forEach(Fetcher::sendFetch);
        transactions.poll();
    }

    void completeActions() {
        if (isRunning) {
            replicas.tryCompleteActions();
            transactions.observeLog();
        }
    }

    void checkIsr() {
        Driver.call(replicas, ReplicaManager.class, "maybeShrinkIsr");
        replicas.checkpointHighWatermarks();
    }

    /** Whether the broker has read that the partition has no leader. */
    boolean knowsNoLeader() {
        return image.topics().getTopic(PARTITION.topic()).partitions().get(PARTITION.partition()).leader < 0;
    }

    void checkTransactions() {
        transactions.runTimers();
    }

    void rollSegment() throws IOException {
        UnifiedLog log = replicas.getLog(PARTITION).get();
        if (log.activeSegment().size() > 0) {
            log.roll();
        }
    }

    void applyRetention() throws IOException {
        replicas.getLog(PARTITION).get().deleteOldSegments();
        logs.checkpointLogStartOffsets();
    }

    void stop() throws Exception {
        isRunning = false;
        replicas.replicaFetcherManager().closeAllFetchers();
        replicas.checkpointHighWatermarks();
        logs.shutdown(epoch);
    }

    /**
     * Ends without a checkpoint. The active segment of the topic loses its batches from an offset on. The derived files are
     * those that recovery builds from the segments: indexes, snapshots of producers, and the checkpoint of leader epochs.
     */
    void crash(long kept, boolean losesDerivedFiles) throws IOException {
        Option<UnifiedLog> log = replicas.getLog(PARTITION);
        FileRecords file = log.isEmpty() ? null : log.get().activeSegment().log();
        long size = file == null ? 0 : Utils.toList(file.batches()).stream().filter(it -> it.lastOffset() < kept).mapToInt(RecordBatch::sizeInBytes).sum();
        close();
        if (file != null) {
            try (RandomAccessFile segment = new RandomAccessFile(file.file(), "rw")) {
                segment.setLength(size);
            }
            if (losesDerivedFiles) {
                File partition = file.file().getParentFile();
                Utils.delete(new File(partition.getParentFile(), "recovery-point-offset-checkpoint"));
                for (File derived : partition.listFiles((parent, name) -> name.matches(".*(index|snapshot|leader-epoch-checkpoint)"))) {
                    Utils.delete(derived);
                }
            }
        }
    }

    void close() throws IOException {
        if (isRunning) {
            isRunning = false;
            replicas.replicaFetcherManager().closeAllFetchers();
            logs.allLogs().forEach(UnifiedLog::closeQuietly);
            for (Object lock : (Collection<?>) Driver.field(logs, "dirLocks")) {
                ((FileLock) lock).destroy();
            }
        }
    }

    // --------------------------------------------------------------------------------------------------------- clients

    void handle(JsonNode request) {
        Consumer<Map<String, Object>> respond = fields -> {
            Map<String, Object> response = new HashMap<>(fields);
            response.put("id", request.get("id"));
            if (isRunning) {
                driver.responses.add(response);
                if (!request.has("name")) {
                    Driver.observe(request.get("api").asText() + "Response", fields);
                }
            }
        };
        switch (request.get("api").asText()) {
            case "Produce" -> produce(request, respond);
            case "Fetch" -> readCommitted(request, respond);
            case "DeleteRecords" -> deleteRecords(request.get("offset").asLong(), respond);
            case "Schema" -> new BrokerApis(this, request, data -> respond.accept(Map.of("error", "NONE", "data", data))).handle(request.get("data"));
            default -> transactions.handle(request, respond);
        }
    }

    private void produce(JsonNode request, Consumer<Map<String, Object>> respond) {
        int version = request.path("version").asInt();
        MemoryRecords batch = batchOf(request);
        TopicIdPartition partition = new TopicIdPartition(driver.replication.getTopicId(PARTITION.topic()), PARTITION);
        replicas.handleProduceAppend(30_000, (short) request.path("acks").asInt(-1), false, DrivenTransactions.TRANSACTIONAL_ID,
            CollectionConverters.asScala(Map.of(partition, batch)), results -> {
                var result = results.apply(partition);
                respond.accept(Map.of("error", result.error.name(), "offset", result.baseOffset));
                return BoxedUnit.UNIT;
            }, stats -> BoxedUnit.UNIT, RequestLocal.noCaching(),
            version == 2 ? TransactionSupportedOperation.ADD_PARTITION : TransactionSupportedOperation.GENERIC_ERROR_SUPPORTED);
    }

    /** A batch. It is transactional if the request has a version, and idempotent if it has only a producer. */
    private MemoryRecords batchOf(JsonNode request) {
        SimpleRecord[] records = new SimpleRecord[request.path("count").asInt(1)];
        for (int index = 0; index < records.length; index++) {
            String value = request.get("value").asText() + (index == 0 ? "" : "." + index);
            records[index] = new SimpleRecord(driver.nextTimestamp(), Utils.utf8(value));
        }
        if (!request.has("producer_id")) {
            return MemoryRecords.withRecords(Compression.NONE, records);
        }
        long producerId = request.get("producer_id").asLong();
        short producerEpoch = (short) request.get("epoch").asInt();
        int sequence = request.get("sequence").asInt();
        if (request.has("version")) {
            return MemoryRecords.withTransactionalRecords(Compression.NONE, producerId, producerEpoch, sequence, records);
        }
        return MemoryRecords.withIdempotentRecords(Compression.NONE, producerId, producerEpoch, sequence, records);
    }

    private void deleteRecords(long offset, Consumer<Map<String, Object>> respond) {
        replicas.deleteRecords(30_000, CollectionConverters.asScala(Map.<TopicPartition, Object>of(PARTITION, offset)), results -> {
            var result = results.apply(PARTITION);
            respond.accept(Map.of("error", Errors.forCode(result.errorCode()).name(), "offset", result.lowWatermark()));
            return BoxedUnit.UNIT;
        }, false);
    }

    private FetchResponseData.PartitionData consume(long offset, FetchIsolation isolation, Optional<Integer> leaderEpoch) {
        var topic = driver.replication.getTopicId(PARTITION.topic());
        var wanted = Map.of(PARTITION, new FetchRequest.PartitionData(topic, offset, -1, MEGABYTE, leaderEpoch));
        return fetch(new FetchParams(-1, -1, 0, 1, MEGABYTE, isolation, CONSUMER), wanted).get(PARTITION);
    }

    /** The offsets and values that a consumer gets, if it fetches until it makes no more progress. */
    private List<Object> consumeAll(long start, FetchIsolation isolation) {
        return consumeAll(start, isolation, data -> {});
    }

    private List<Object> consumeAll(long start, FetchIsolation isolation, Consumer<FetchResponseData.PartitionData> see) {
        List<Object> records = new ArrayList<>();
        long position = start;
        long before;
        do {
            before = position;
            var data = consume(position, isolation, Optional.empty());
            see.accept(data);
            for (RecordBatch batch : ((MemoryRecords) data.records()).batches()) {
                for (Record record : batch) {
                    if (record.offset() >= position) {
                        records.add(List.of(record.offset(), valueOf(batch, record)));
                        position = record.offset() + 1;
                    }
                }
            }
        } while (position > before);
        return records;
    }

    /** The responses to a consumer that asks for both ends of the log, and for the timestamps of its last two batches. */
    private List<Object> lookUpOffsets(List<RecordBatch> batches) {
        List<Long> timestamps = new ArrayList<>(List.of(ListOffsetsRequest.EARLIEST_TIMESTAMP, ListOffsetsRequest.LATEST_TIMESTAMP));
        batches.stream().skip(Math.max(batches.size() - 2, 0)).forEach(batch -> timestamps.add(batch.maxTimestamp()));
        List<Object> lookups = new ArrayList<>();
        for (long timestamp : timestamps) {
            var topic = new ListOffsetsTopic().setName(PARTITION.topic()).setPartitions(List.of(new ListOffsetsPartition().setTimestamp(timestamp)));
            for (IsolationLevel isolation : IsolationLevel.values()) {
                replicas.fetchOffset(CollectionConverters.asScala(List.of(topic)), CollectionConverters.asScala(Set.<TopicPartition>of()),
                    isolation, ListOffsetsRequest.CONSUMER_REPLICA_ID, "", 0, ApiKeys.LIST_OFFSETS.latestVersion(),
                    (error, partition) -> new ListOffsetsPartitionResponse().setErrorCode(error.code()), topics -> {
                        var found = topics.iterator().next().partitions().get(0);
                        lookups.add(List.of(timestamp, isolation == IsolationLevel.READ_COMMITTED, Errors.forCode(found.errorCode()).name(), found.offset()));
                    }, 0);
            }
        }
        return lookups;
    }

    /** What a consumer with read_committed is told of the log. */
    private void readCommitted(JsonNode request, Consumer<Map<String, Object>> respond) {
        long start = request.get("offset").asLong();
        var data = consume(start, FetchIsolation.TXN_COMMITTED, Optional.ofNullable(request.get("leader_epoch")).map(JsonNode::asInt));
        Set<Object> aborted = new LinkedHashSet<>();
        List<Object> records = consumeAll(start, FetchIsolation.TXN_COMMITTED, part -> {
            if (part.abortedTransactions() != null) {
                part.abortedTransactions().forEach(it -> aborted.add(List.of(it.producerId(), it.firstOffset())));
            }
        });
        respond.accept(Map.of("error", Errors.forCode(data.errorCode()).name(), "offset", data.lastStableOffset(),
            "aborted", List.copyOf(aborted), "records", records));
    }

    // ----------------------------------------------------------------------------------------------------- replication

    /** Serves a fetch that does not wait. */
    private Map<TopicPartition, FetchResponseData.PartitionData> fetch(FetchParams how, Map<TopicPartition, FetchRequest.PartitionData> wanted) {
        Map<TopicPartition, FetchResponseData.PartitionData> response = new HashMap<>();
        fetch(how, wanted, response::putAll);
        return response;
    }

    /** The records are copied, since the log may be truncated before they arrive. */
    void fetch(FetchParams how, Map<TopicPartition, FetchRequest.PartitionData> wanted, Consumer<Map<TopicPartition, FetchResponseData.PartitionData>> respond) {
        var partitions = wanted.entrySet().stream()
            .map(it -> new Tuple2<>(new TopicIdPartition(it.getValue().topicId, it.getKey()), it.getValue())).toList();
        Map<TopicPartition, FetchResponseData.PartitionData> response = new LinkedHashMap<>();
        replicas.fetchMessages(how, CollectionConverters.asScala(partitions), quota, found -> {
            for (var entry : CollectionConverters.asJava(found)) {
                var it = entry._2;
                ByteBuffer bytes = ByteBuffer.allocate(it.records.sizeInBytes());
                it.records.batches().forEach(batch -> batch.writeTo(bytes));
                var data = new FetchResponseData.PartitionData().setErrorCode(it.error.code()).setHighWatermark(it.highWatermark)
                    .setLogStartOffset(it.logStartOffset).setLastStableOffset(it.lastStableOffset.orElse(-1))
                    .setAbortedTransactions(it.abortedTransactions.orElse(null)).setRecords(MemoryRecords.readableRecords(bytes.flip()));
                it.divergingEpoch.ifPresent(data::setDivergingEpoch);
                response.put(entry._1.topicPartition(), data);
            }
            respond.accept(response);
            return BoxedUnit.UNIT;
        });
    }

    /** Serves the ListOffsets of a follower whose offset is out of range. */
    private OffsetAndEpoch listOffset(TopicPartition partition, int leaderEpoch, long timestamp) {
        if (!isRunning) {
            throw new UncheckedIOException(new IOException("the broker is down"));
        }
        var found = replicas.getPartitionOrException(partition)
            .fetchOffsetForTimestamp(timestamp, Option.empty(), Optional.of(leaderEpoch), true, Option.empty()).timestampAndOffsetOpt().get();
        return new OffsetAndEpoch(found.offset, found.leaderEpoch.orElse(-1));
    }

    /** Kafka's fetcher for one leader. Its loop is cut in two: it builds a request, and later processes the response. */
    private class Fetcher {
        final ReplicaFetcherThread thread;
        final RemoteLeaderEndPoint endPoint;
        final int leader;
        Map<TopicPartition, FetchResponseData.PartitionData> response;
        boolean isWaiting;
        /** What the fetcher and its leader knew when the last fetch was sent. */
        List<Object> knowledge;

        Fetcher(BrokerEndPoint source, FailedPartitions failed) {
            leader = source.id();
            var session = new FetchSessionHandler(new LogContext(), leader);
            endPoint = new RemoteLeaderEndPoint("", null, session, config, replicas, quota, cache::metadataVersion, () -> epoch) {
                public BrokerEndPoint brokerEndPoint() {
                    return source;
                }

                public OffsetAndEpoch fetchEarliestOffset(TopicPartition partition, int leaderEpoch) {
                    return driver.brokers.get(leader).listOffset(partition, leaderEpoch, ListOffsetsRequest.EARLIEST_TIMESTAMP);
                }

                public OffsetAndEpoch fetchLatestOffset(TopicPartition partition, int leaderEpoch) {
                    return driver.brokers.get(leader).listOffset(partition, leaderEpoch, ListOffsetsRequest.LATEST_TIMESTAMP);
                }

                public void initiateClose() {}

                public void close() {}

                public Map<TopicPartition, FetchResponseData.PartitionData> fetch(FetchRequest.Builder request) {
                    if (response == null) {
                        throw new UncheckedIOException(new IOException("the request has timed out"));
                    }
                    return response;
                }
            };
            thread = new ReplicaFetcherThread("fetcher", endPoint, config, failed, replicas, quota, "") {
                public synchronized void start() {}

                /** A consumer may read while the fetcher is between a response and the truncation that it asks for. */
                public void truncate(TopicPartition partition, OffsetTruncationState target) {
                    if (partition.equals(PARTITION)) {
                        driver.beforeTruncation.put(id, describe());
                    }
                    super.truncate(partition, target);
                }

                public void awaitShutdown() {
                    fetchers.remove(Fetcher.this);
                }
            };
            fetchers.add(this);
        }

        @SuppressWarnings("unchecked")
        void sendFetch() {
            // A fetch that would repeat the last one stands for one that the leader holds back.
            List<Object> now = List.of(knowledge(), driver.brokers.get(leader).knowledge(), driver.now);
            if (isWaiting || driver.holdsFetchesBack && now.equals(knowledge)) {
                return;
            }
            knowledge = now;
            Driver.call(thread, AbstractFetcherThread.class, "maybeTruncate");
            var states = (org.apache.kafka.common.internals.PartitionStates<org.apache.kafka.server.PartitionFetchState>) Driver.field(thread, "partitionStates");
            endPoint.buildFetch(states.partitionStateMap()).result().ifPresent(fetch -> {
                isWaiting = true;
                var asked = fetch.fetchRequest().fetchData().get(PARTITION);
                if (asked != null) {
                    driver.sentFetches.add(List.of(id, leader, epoch, asked.currentLeaderEpoch.orElse(-1), asked.fetchOffset, asked.lastFetchedEpoch.orElse(-1)));
                }
                driver.send(new Message("Fetch", DrivenBroker.this, leader, message -> serve(fetch, message), () -> process(fetch, null)));
            });
        }

        void serve(ReplicaFetch fetch, Message request) {
            var how = new FetchParams(id, epoch, 0, 1, MEGABYTE, FetchIsolation.LOG_END, Optional.empty());
            var served = driver.brokers.get(leader).fetch(how, fetch.fetchRequest().fetchData());
            if (served.containsKey(PARTITION)) {
                driver.servedFetches.add(describeServed(fetch.fetchRequest().fetchData().get(PARTITION), served.get(PARTITION)));
            }
            if (Driver.IS_COMPARED) {
                Map<String, Object> asked = new HashMap<>();
                fetch.fetchRequest().fetchData().forEach((partition, it) -> asked.put(partition.topic(), Map.of("fetchOffset", it.fetchOffset,
                    "logStartOffset", it.logStartOffset, "currentLeaderEpoch", it.currentLeaderEpoch.orElse(-1), "lastFetchedEpoch", it.lastFetchedEpoch.orElse(-1))));
                Driver.observe("FetchRequest", asked);
                Driver.observe("FetchResponse", BrokerApis.describeFetched(served));
            }
            if (request.isAwaited()) {
                Consumer<Message> take = message -> {
                    if (message.isAwaited()) {
                        process(fetch, served);
                    }
                };
                driver.send(new Message("FetchResponse", DrivenBroker.this, id, take, () -> process(fetch, null)));
            }
        }

        List<Object> describeServed(FetchRequest.PartitionData asked, FetchResponseData.PartitionData served) {
            long end = asked.fetchOffset;
            for (RecordBatch batch : ((MemoryRecords) served.records()).batches()) {
                end = batch.nextOffset();
            }
            return List.of(id, leader, epoch, asked.currentLeaderEpoch.orElse(-1), asked.fetchOffset, asked.lastFetchedEpoch.orElse(-1),
                served.errorCode() != 0, served.highWatermark(), end, served.divergingEpoch().epoch(), served.divergingEpoch().endOffset());
        }

        void process(ReplicaFetch fetch, Map<TopicPartition, FetchResponseData.PartitionData> served) {
            isWaiting = false;
            response = served;
            if (served == null) {
                knowledge = null;
            }
            if (fetchers.contains(this)) {
                Driver.call(thread, AbstractFetcherThread.class, "processFetchRequest", fetch.partitionData(), fetch.fetchRequest());
            }
        }
    }

    /** All that the result of a fetch depends on. A truncation may remove an epoch without records, and nothing else. */
    private List<Object> knowledge() {
        List<Object> known = new ArrayList<>(List.of(this, isRunning, metadataOffset, isrResponses));
        if (isRunning) {
            logs.allLogs().forEach(log -> known.add(List.of(log, log.logStartOffset(), log.logEndOffset(), log.highWatermark(), log.latestEpoch())));
        }
        return known;
    }

    public void start() {}

    public void shutdown() {}

    /** A leader's request for another ISR. It is sent again until there is a response. */
    public CompletableFuture<LeaderAndIsr> submit(org.apache.kafka.server.common.TopicIdPartition partition, LeaderAndIsr wish) {
        if (!partitionsWithIsrRequest.add(partition)) {
            return CompletableFuture.failedFuture(Errors.OPERATION_NOT_ATTEMPTED.exception());
        }
        var data = new AlterPartitionRequestData.PartitionData().setLeaderEpoch(wish.leaderEpoch()).setPartitionEpoch(wish.partitionEpoch())
            .setNewIsrWithEpochs(wish.isrWithBrokerEpoch()).setLeaderRecoveryState(wish.leaderRecoveryState().value());
        var topic = new AlterPartitionRequestData.TopicData().setTopicId(partition.topicId()).setPartitions(List.of(data));
        var future = new CompletableFuture<LeaderAndIsr>();
        boolean isOfTopic = partition.topicId().equals(driver.replication.getTopicId(PARTITION.topic()));
        if (isOfTopic) {
            Map<Integer, Long> brokerEpochs = new HashMap<>();
            wish.isrWithBrokerEpoch().forEach(member -> brokerEpochs.put(member.brokerId(), member.brokerEpoch()));
            driver.isrRequests.add(List.of(id, wish.leaderEpoch(), wish.partitionEpoch(), brokerEpochs));
        }
        sendIsrRequest(new AlterPartitionRequestData().setBrokerId(id).setBrokerEpoch(epoch).setTopics(List.of(topic)), result -> {
            partitionsWithIsrRequest.remove(partition);
            isrResponses++;
            if (isOfTopic) {
                driver.isrResponses.add(List.of(id, Errors.forCode(result.errorCode()).name(), result.leaderEpoch(), result.partitionEpoch(), result.isr()));
            }
            if (result.errorCode() != 0) {
                future.completeExceptionally(Errors.forCode(result.errorCode()).exception());
            } else {
                var recovery = LeaderRecoveryState.of(result.leaderRecoveryState());
                future.complete(new LeaderAndIsr(result.leaderId(), result.leaderEpoch(), result.isr(), recovery, result.partitionEpoch()));
            }
        });
        return future;
    }

    private void sendIsrRequest(AlterPartitionRequestData request, Consumer<AlterPartitionResponseData.PartitionData> respond) {
        Driver.observe(request, request.highestSupportedVersion());
        Consumer<Message> decide = message -> {
            try {
                AlterPartitionResponseData response = driver.commit(driver.replication.alterPartition(ControllerDriver.CONTEXT, request));
                Driver.observe(response, response.highestSupportedVersion());
                if (message.isAwaited()) {
                    respond.accept(response.topics().get(0).partitions().get(0));
                }
            } catch (StaleBrokerEpochException expected) {
                // The request is from an earlier session.
            }
        };
        driver.send(new Message("AlterPartition", this, BrokerDriver.CONTROLLER, decide, () -> sendIsrRequest(request, respond)));
    }

    // ------------------------------------------------------------------------------------------------------- the state

    private static List<RecordBatch> batchesOf(UnifiedLog log) {
        List<RecordBatch> batches = new ArrayList<>();
        log.logSegments().forEach(segment -> segment.log().batches().forEach(batches::add));
        return batches;
    }

    /** Only for a leader, since this makes a segment load its largest timestamp, as the lookups do. */
    private static List<Object> segmentsOf(UnifiedLog log) {
        List<Object> segments = new ArrayList<>();
        try {
            for (LogSegment segment : log.logSegments()) {
                segments.add(List.of(segment.baseOffset(), segment.maxTimestampSoFar()));
            }
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
        return segments;
    }

    private List<Object> description;
    private List<Object> describedVersion;

    /** The replica of the topic, with the fields of Replica in state.py. Null if there is none. */
    List<Object> describe() {
        if (!isRunning || replicas.getLog(PARTITION).isEmpty()) {
            return null;
        }
        UnifiedLog log = replicas.getLog(PARTITION).get();
        boolean leads = replicas.onlinePartition(PARTITION).exists(partition -> partition.isLeader());
        int leaderEpoch = leads ? replicas.onlinePartition(PARTITION).get().getLeaderEpoch() : -1;
        long start = log.logStartOffset();
        List<Object> version = List.of(log, leaderEpoch, start, log.highWatermark(), log.logEndOffset(), log.size(), log.numberOfSegments());
        if (!version.equals(describedVersion)) {
            describedVersion = version;
            List<Object> entries = new ArrayList<>(Collections.nCopies((int) start, DELETED));
            List<RecordBatch> batches = batchesOf(log);
            for (RecordBatch batch : batches) {
                for (Record record : batch) {
                    if (record.offset() >= start) {
                        // A crash can bring an earlier log start back, and with it a gap where records were deleted.
                        entries.addAll(Collections.nCopies((int) Math.max(0, record.offset() - entries.size()), DELETED));
                        entries.add(describe(batch, record));
                    }
                }
            }
            // A truncation within a batch removes all of it, and leaves the log end where it was asked for.
            entries.addAll(Collections.nCopies((int) Math.max(0, log.logEndOffset() - entries.size()), DELETED));
            List<Object> served = consumeAll(start, FetchIsolation.HIGH_WATERMARK);
            List<Object> lookups = leads ? lookUpOffsets(batches) : List.of();
            List<Object> epochEnds = epochEndsOf(log, batches);
            long firstBatchOffset = batches.stream().filter(batch -> batch.baseOffset() <= start && start <= batch.lastOffset())
                .mapToLong(RecordBatch::baseOffset).findFirst().orElse(start);
            description = List.of(leads, log.highWatermark(), entries, start, served,
                log.lastStableOffset(), leaderEpoch, lookups, leads ? segmentsOf(log) : List.of(), epochEnds, firstBatchOffset);
            Driver.observe("Replica", Map.of("broker", id, "leads", leads, "highWatermark", log.highWatermark(), "logStartOffset", start,
                "lastStableOffset", log.lastStableOffset(), "log", entries, "served", served, "listedOffsets", lookups, "epochEnds", epochEnds));
        }
        return description;
    }

    /** For each leader epoch of the records, the epoch and the end offset that OffsetForLeaderEpoch finds. */
    private static List<Object> epochEndsOf(UnifiedLog log, List<RecordBatch> batches) {
        List<Object> ends = new ArrayList<>();
        batches.stream().filter(batch -> batch.lastOffset() >= log.logStartOffset()).map(RecordBatch::partitionLeaderEpoch).distinct().forEach(epoch -> {
            OffsetAndEpoch end = log.endOffsetForEpoch(epoch).orElse(new OffsetAndEpoch(-1, -1));
            ends.add(List.of(epoch, end.epoch(), end.offset()));
        });
        return ends;
    }

    private static String valueOf(RecordBatch batch, Record record) {
        return batch.isControlBatch() ? ControlRecordType.parse(record.key()).name() : Utils.utf8(record.value());
    }

    private static Object describe(RecordBatch batch, Record record) {
        int coordinatorEpoch = batch.isControlBatch() ? EndTransactionMarker.deserialize(record).coordinatorEpoch() : -1;
        return List.of(valueOf(batch, record), batch.partitionLeaderEpoch(), batch.producerId(), batch.producerEpoch(), coordinatorEpoch, record.timestamp());
    }
}
