package org.apache.kafka.controller;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ScheduledFuture;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.record.internal.*;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.server.common.RequestLocal;
import org.apache.kafka.server.storage.log.FetchIsolation;
import org.apache.kafka.server.util.Scheduler;
import org.apache.kafka.storage.internals.log.*;

/** One UnifiedLog without a broker. systems/apache_kafka/classes/brokers/producer_states.py has its events. */
class DrivenLog {
    private static final int NEVER_MS = Integer.MAX_VALUE;
    private static final LogConfig CONFIG = new LogConfig(Map.of("segment.index.bytes", 1024, "index.interval.bytes", 200));
    private static final Scheduler IDLE = DrivenBroker.standIn(Scheduler.class,
        (scheduler, method, arguments) -> DrivenBroker.standIn(ScheduledFuture.class, (future, called, given) -> true));

    private final Time clock;
    private File folder;
    private long startOffset;
    private UnifiedLog log;

    DrivenLog(Time clock) {
        this.clock = clock;
    }

    /** Returns the fields of LogResponse. */
    Map<String, Object> perform(JsonNode event) throws IOException {
        switch (event.get("log").asText()) {
            case "Begin" -> begin(new File(BrokerDriver.FOLDER, "log"), event.get("offset").asLong());
            case "Roll" -> log.roll();
            case "Restart" -> restart(event.get("is_clean").asBoolean());
            case "Truncate" -> log.truncateTo(event.get("offset").asLong());
            case "Replicate" -> log.appendAsFollower(batchOf(event), 0);
            case "Append" -> {
                return append(batchOf(event), (short) event.path("version").asInt(-1));
            }
            case "Fetch" -> {
                log.updateHighWatermark(event.get("high_watermark").asLong());
                return fetch(event.get("offset").asLong(), event.get("bytes_max").asInt());
            }
            default -> throw new logproof.Driver.DoesNotFit("unknown event " + event);
        }
        return Map.of();
    }

    private void begin(File parent, long offset) throws IOException {
        if (log != null) {
            log.closeQuietly();
        }
        Utils.delete(parent);
        folder = new File(parent, "alone-0");
        startOffset = offset;
        open(true, offset);
    }

    private void restart(boolean isClean) throws IOException {
        if (isClean) {
            log.prepareActiveSegmentForClose();
            log.flush(true);
            log.close();
        } else {
            log.closeQuietly();
        }
        open(isClean, log.recoveryPoint());
    }

    private void open(boolean isClean, long recoveryPoint) throws IOException {
        log = UnifiedLog.create(folder, CONFIG, startOffset, recoveryPoint, IDLE, DrivenBroker.STATS, clock, NEVER_MS,
            new ProducerStateManagerConfig(NEVER_MS, false), NEVER_MS, new LogDirFailureChannel(1), isClean, Optional.empty());
    }

    private static MemoryRecords batchOf(JsonNode event) throws IOException {
        return MemoryRecords.readableRecords(ByteBuffer.wrap(event.get("batch").binaryValue()));
    }

    private Map<String, Object> append(MemoryRecords batch, short version) {
        AppendOrigin origin = batch.firstBatch().isControlBatch() ? AppendOrigin.COORDINATOR : AppendOrigin.CLIENT;
        try {
            return Map.of("offset", log.appendAsLeader(batch, 0, origin, RequestLocal.noCaching(), VerificationGuard.SENTINEL, version).firstOffset());
        } catch (ApiException refusal) {
            return Map.of("error", Errors.forException(refusal).name());
        }
    }

    private Map<String, Object> fetch(long offset, int bytesMax) throws IOException {
        FetchDataInfo data = log.read(offset, bytesMax, FetchIsolation.TXN_COMMITTED, true);
        List<Long> ends = new ArrayList<>();
        data.records.batches().forEach(batch -> ends.add(batch.nextOffset()));
        var aborted = data.abortedTransactions.orElse(List.of()).stream().map(it -> List.of(it.producerId(), it.firstOffset())).toList();
        return Map.of("offset", log.lastStableOffset(), "batch_ends", ends, "aborted", aborted);
    }
}
