import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.kafka.server.log.remote.storage.LogSegmentData;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadata;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadata.CustomMetadata;
import org.apache.kafka.server.log.remote.storage.RemoteResourceNotFoundException;
import org.apache.kafka.server.log.remote.storage.RemoteStorageException;
import org.apache.kafka.server.log.remote.storage.RemoteStorageManager;

/**
 * Tiered storage in a folder, the setting "folder", which all brokers share. Each topic has a folder there, with the
 * files ID.log, ID.OFFSET and so on for each segment. They are deleted when Apache Kafka asks for it, and only then.
 */
public class FolderStorage implements RemoteStorageManager {
    private interface Action {
        void run() throws IOException;
    }

    private Path folder;

    @Override
    public void configure(Map<String, ?> settings) {
        folder = Path.of((String) settings.get("folder"));
    }

    @Override
    public Optional<CustomMetadata> copyLogSegmentData(RemoteLogSegmentMetadata segment, LogSegmentData data)
            throws RemoteStorageException {
        attempt(() -> {
            Files.createDirectories(file(segment, "log").getParent());
            Files.copy(data.offsetIndex(), file(segment, IndexType.OFFSET.name()));
            Files.copy(data.timeIndex(), file(segment, IndexType.TIMESTAMP.name()));
            Files.copy(data.producerSnapshotIndex(), file(segment, IndexType.PRODUCER_SNAPSHOT.name()));
            if (data.transactionIndex().isPresent()) {
                Files.copy(data.transactionIndex().get(), file(segment, IndexType.TRANSACTION.name()));
            }
            ByteBuffer epochs = data.leaderEpochIndex();
            byte[] bytes = new byte[epochs.remaining()];
            epochs.get(bytes);
            Files.write(file(segment, IndexType.LEADER_EPOCH.name()), bytes);
            Files.copy(data.logSegment(), file(segment, "log"));
        });
        return Optional.empty();
    }

    @Override
    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start) throws RemoteStorageException {
        return fetchLogSegment(segment, start, Integer.MAX_VALUE);
    }

    @Override
    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start, int end)
            throws RemoteStorageException {
        InputStream content = open(segment, "log");
        attempt(() -> content.skipNBytes(start));
        return content;
    }

    @Override
    public InputStream fetchIndex(RemoteLogSegmentMetadata segment, IndexType type) throws RemoteStorageException {
        return open(segment, type.name());
    }

    @Override
    public void deleteLogSegmentData(RemoteLogSegmentMetadata segment) throws RemoteStorageException {
        attempt(() -> {
            Path log = file(segment, "log");
            if (!Files.exists(log.getParent())) {
                return;
            }
            try (Stream<Path> files = Files.list(log.getParent())) {
                files.filter(file -> file.getFileName().toString().startsWith(segment.remoteLogSegmentId().id() + "."))
                    .forEach(FolderStorage::delete);
            }
        });
    }

    @Override
    public void close() {
    }

    private Path file(RemoteLogSegmentMetadata segment, String what) {
        return folder.resolve(segment.topicIdPartition().topic()).resolve(segment.remoteLogSegmentId().id() + "." + what);
    }

    private InputStream open(RemoteLogSegmentMetadata segment, String what) throws RemoteStorageException {
        try {
            return Files.newInputStream(file(segment, what));
        } catch (NoSuchFileException error) {
            throw new RemoteResourceNotFoundException(error);
        } catch (IOException error) {
            throw new RemoteStorageException(error);
        }
    }

    private static void delete(Path file) {
        try {
            Files.deleteIfExists(file);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    private static void attempt(Action action) throws RemoteStorageException {
        try {
            action.run();
        } catch (IOException | UncheckedIOException error) {
            throw new RemoteStorageException(error);
        }
    }
}
