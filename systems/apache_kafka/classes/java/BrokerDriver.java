package org.apache.kafka.controller; // It extends the driver of the controller.

import com.fasterxml.jackson.databind.JsonNode;
import java.io.File;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import kafka.server.KafkaRequestHandler;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.metadata.FeatureLevelRecord;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.metadata.PartitionRegistration;

/**
 * Apache Kafka's controller, and brokers made of its ReplicaManager, log, fetcher and transaction coordinator.
 *
 * Everything runs in one thread, and the clock moves only when it is told to. What one broker sends to another one or
 * to the controller waits as a message until an event delivers it. systems/apache_kafka/classes/brokers/cluster.py has the
 * events and the state.
 */
public class BrokerDriver extends ControllerDriver {
    static final String TRANSACTIONS_TOPIC = "__transaction_state";
    static final int CONTROLLER = -1;
    private static final long START_MS = 1_000_000;
    private static final int BATCHES_MAX = 10_000;

    /** A request or a response on its way. Its sender may have given it up, and then does not get the response. */
    static class Message {
        final String kind;
        final DrivenBroker sender;
        final int receiver;
        final Consumer<Message> deliver;
        final Runnable giveUp;
        boolean isGivenUp;

        Message(String kind, DrivenBroker sender, int receiver, Consumer<Message> deliver, Runnable giveUp) {
            this.kind = kind;
            this.sender = sender;
            this.receiver = receiver;
            this.deliver = deliver;
            this.giveUp = giveUp;
        }

        boolean isAwaited() {
            return !isGivenUp && sender.isRunning;
        }
    }

    final Map<Integer, DrivenBroker> brokers = new TreeMap<>();
    /** The responses to clients since the last event. */
    final List<Map<String, Object>> responses = new ArrayList<>();
    /** The writes that transaction coordinators have begun or ended in this event. */
    final List<Object> transactionWrites = new ArrayList<>();
    /** The replicas that were truncated in this event, as they were just before that. */
    final Map<Integer, Object> beforeTruncation = new TreeMap<>();
    /** What the replicas of the topic have exchanged in this event, with the fields of the records in state.py. */
    final List<Object> sentFetches = new ArrayList<>();
    final List<Object> servedFetches = new ArrayList<>();
    final List<Object> isrRequests = new ArrayList<>();
    final List<Object> isrResponses = new ArrayList<>();
    private final Map<Integer, Message> messages = new TreeMap<>();
    /** The delivered requests whose responses wait for replication. */
    private final List<Message> unanswered = new ArrayList<>();
    private int messageCount;
    private int batchCount;
    long now;
    long producerIds;
    static final File FOLDER = new File(System.getProperty("logproof.folder"));
    final File folder = new File(FOLDER, "brokers");
    boolean holdsFetchesBack;
    /** Whether in this event a coordinator has taken the partition for deleted, because it has no leader. */
    boolean skipsMarker;
    /** The min.insync.replicas of all topics. */
    String minIsr;
    long retentionMs;
    /** The responses to AddPartitionsToTxn that wait for their release. Null if such responses arrive at once. */
    private List<Runnable> heldVerifications;
    final Time clock = new Time() {
        public long milliseconds() {
            return now;
        }

        public long nanoseconds() {
            return now * 1_000_000;
        }

        public void sleep(long ms) {
            now += ms;
        }
    };

    private final DrivenLog singleLog = new DrivenLog(clock);

    public static void main(String[] arguments) throws Exception {
        KafkaRequestHandler.setBypassThreadCheck(true);
        new BrokerDriver().serve();
    }

    /** Each batch gets a later timestamp than the one before, a little in the past. */
    long nextTimestamp() {
        return now - BATCHES_MAX + batchCount++;
    }

    protected Object perform(JsonNode event) {
        return event.has("log") ? performOnSingleLog(event) : performOnCluster(event);
    }

    private Object performOnSingleLog(JsonNode event) {
        now = START_MS;
        try {
            Object response = singleLog.perform(event);
            observe("Log" + event.get("log").asText(), response);
            return response;
        } catch (Exception exception) {
            observeException(exception);
            return Map.of("exception", describe(exception));
        }
    }

    private Object performOnCluster(JsonNode event) {
        Map<String, Object> result = new HashMap<>();
        responses.clear();
        transactionWrites.clear();
        beforeTruncation.clear();
        List.of(sentFetches, servedFetches, isrRequests, isrResponses).forEach(List::clear);
        skipsMarker = false;
        try {
            carryOut(event);
            brokers.values().forEach(DrivenBroker::completeActions);
        } catch (Exception exception) {
            observeException(exception);
            result.put("exception", describe(exception));
        }
        result.put("responses", responses);
        result.put("transaction_writes", transactionWrites);
        result.put("before_truncation", beforeTruncation);
        result.put("sent_fetches", sentFetches);
        result.put("served_fetches", servedFetches);
        result.put("isr_requests", isrRequests);
        result.put("isr_responses", isrResponses);
        result.put("skips_marker", skipsMarker);
        result.put("metadata_offset", log.size());
        result.put("partitions", partitions());
        result.put("broker_epochs", brokers.keySet().stream().map(this::epochOf).toList());
        result.put("topic_id", String.valueOf(replication.getTopicId(TOPIC)));
        result.put("replicas", brokers.values().stream().map(DrivenBroker::describe).toList());
        List<Object> waiting = new ArrayList<>();
        messages.forEach((id, it) -> waiting.add(List.of(id, it.kind, it.sender.id, it.receiver, it.isAwaited())));
        result.put("messages", waiting);
        return result;
    }

    private void carryOut(JsonNode event) throws Exception {
        DrivenBroker broker = brokers.get(event.path("broker").asInt());
        Integer message = event.has("message") ? find(event) : null;
        if (IS_COMPARED && isImpossible(event, broker, message)) {
            return;
        }
        switch (event.get("call").asText()) {
            case "Begin" -> begin(event);
            case "Start" -> brokers.put(event.get("broker").asInt(), new DrivenBroker(this, event.get("broker").asInt()));
            case "Stop" -> {
                broker.stop();
                disconnect(broker);
            }
            case "Crash" -> {
                broker.crash(event.get("kept").asLong(), event.path("loses_derived_files").asBoolean());
                disconnect(broker);
            }
            case "ReadMetadata" -> broker.readMetadata(Math.min(event.get("offset").asInt(), log.size()));
            case "Poll" -> {
                holdsFetchesBack = event.get("holds_fetches_back").asBoolean();
                integers(event.get("brokers")).stream().map(brokers::get).filter(it -> it.isRunning).forEach(DrivenBroker::poll);
            }
            case "Wait" -> now += event.get("ms").asLong();
            case "CheckIsr" -> broker.checkIsr();
            case "CheckTransactions" -> broker.checkTransactions();
            case "SkipEpochs" -> broker.transactions.skipEpochs((short) event.get("epoch").asInt());
            case "HoldVerifications" -> heldVerifications = new ArrayList<>();
            case "ReleaseVerifications" -> {
                List<Runnable> held = heldVerifications;
                heldVerifications = null;
                held.forEach(Runnable::run);
            }
            case "RollSegment" -> broker.rollSegment();
            case "ApplyRetention" -> broker.applyRetention();
            case "Request" -> broker.handle(event);
            case "Deliver" -> deliver(messages.remove(message));
            case "GiveUp" -> giveUp(messages.get(message));
            case "Lose" -> giveUp(messages.remove(message));
            default -> decide(event);
        }
    }

    /** The id of an event's message. If shrinking has removed earlier messages, it is the oldest one of the same route. */
    private Integer find(JsonNode event) {
        List<Integer> fitting = messages.keySet().stream().filter(id -> {
            Message it = messages.get(id);
            return it.kind.equals(event.get("kind").asText()) && it.sender.id == event.get("sender").asInt() && it.receiver == event.get("receiver").asInt();
        }).toList();
        int id = event.get("message").asInt();
        return fitting.contains(id) ? (Integer) id : fitting.stream().findFirst().orElse(null);
    }

    /** Whether shrinking has removed what an event needs. */
    private boolean isImpossible(JsonNode event, DrivenBroker broker, Integer message) {
        String call = event.get("call").asText();
        if (event.has("message")) {
            int receiver = event.get("receiver").asInt();
            return message == null || call.equals("Deliver") && receiver != CONTROLLER && !brokers.get(receiver).isRunning;
        }
        if (call.equals("Start")) {
            return broker != null && broker.isRunning;
        }
        return Set.of("Stop", "Crash", "ReadMetadata", "CheckIsr", "Request").contains(call) && (broker == null || !broker.isRunning);
    }

    private void begin(JsonNode event) throws Exception {
        for (DrivenBroker broker : brokers.values()) {
            broker.close();
        }
        brokers.clear();
        messages.clear();
        unanswered.clear();
        messageCount = 0;
        producerIds = 0;
        batchCount = 0;
        now = START_MS;
        minIsr = event.get("min_isr").asText();
        retentionMs = event.get("retention_ms").asLong();
        heldVerifications = null;
        Utils.delete(folder);
        begin(event.get("brokers").asInt());
        // Only the brokers read this feature.
        log.add(new FeatureLevelRecord().setName("transaction.version").setFeatureLevel((short) event.get("transaction_version").asInt()));
    }

    void send(Message message) {
        messages.put(messageCount++, message);
    }

    /** Delivers a message. Its sender waits on until it has the response, gives up, or the receiver stops. */
    private void deliver(Message message) {
        if (message.kind.equals("WriteTxnMarkers") || message.kind.equals("AddPartitionsToTxn")) {
            unanswered.add(message);
        }
        message.deliver.accept(message);
    }

    void respond(Message request, Runnable takeResponse) {
        if (heldVerifications != null && request.kind.equals("AddPartitionsToTxn")) {
            heldVerifications.add(() -> respond(request, takeResponse));
        } else if (unanswered.remove(request) && request.isAwaited()) {
            takeResponse.run();
        }
    }

    /** A broker has ended, so the requests that it has not responded to fail. */
    private void disconnect(DrivenBroker broker) {
        List<Message> failed = unanswered.stream().filter(request -> request.receiver == broker.id).toList();
        unanswered.removeAll(failed);
        failed.forEach(BrokerDriver::giveUp);
    }

    private static void giveUp(Message message) {
        boolean wasAwaited = message.isAwaited();
        message.isGivenUp = true;
        if (wasAwaited) {
            message.giveUp.run();
        }
    }

    private Map<String, Object> partitions() {
        Map<String, Object> partitions = new HashMap<>();
        for (String name : List.of(TOPIC, TRANSACTIONS_TOPIC)) {
            Uuid topic = replication.getTopicId(name);
            if (topic != null) {
                PartitionRegistration it = replication.getPartition(topic, 0);
                partitions.put(name, Arrays.asList(it.leader < 0 ? null : it.leader, it.leaderEpoch, it.partitionEpoch,
                    it.replicas, it.isr, it.elr, it.addingReplicas, it.removingReplicas));
            }
        }
        return partitions;
    }
}
