import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.Stores;

/**
 * Runs the clients that librdkafka lacks, on a group and a topic of one name, until standard input is closed.
 *
 * <p>Usage: RealClients BOOTSTRAP NAME share, or RealClients BOOTSTRAP NAME streams STATE_DIRECTORY REPLICATION_FACTOR
 */
public class RealClients {
    public static void main(String[] args) throws Exception {
        if (args[2].equals("share")) {
            for (int i = 0; i < 2; i++) new Thread(() -> work(args[0], args[1])).start();
        } else {
            count(args[0], args[1], args[3], args[4]);
        }
        System.in.read();
        Runtime.getRuntime().halt(0);
    }

    /** Works on one job at a time, and renews its lock. A record's value is the job's duration in seconds. */
    static void work(String address, String name) {
        Map<String, Object> config = Map.of(
            "bootstrap.servers", address,
            "group.id", name,
            "max.poll.records", 1,
            "share.acknowledgement.mode", "explicit",
            "share.acquire.mode", "record_limit");
        var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(name));
        Map<Long, Long> ends = new HashMap<>();
        while (true) {
            for (var job : consumer.poll(Duration.ofMillis(500))) {
                long end = ends.computeIfAbsent(
                    job.offset(), offset -> System.currentTimeMillis() + 1000 * Long.parseLong(job.value()));
                LockSupport.parkNanos(1_000_000 * Math.min(end - System.currentTimeMillis(), 10_000));
                boolean isDone = System.currentTimeMillis() >= end;
                consumer.acknowledge(job, isDone ? AcknowledgeType.ACCEPT : AcknowledgeType.RENEW);
                consumer.commitSync();
            }
        }
    }

    /** Counts values, through the topic NAME-counts-repartition. */
    static void count(String address, String name, String directory, String replicationFactor) {
        var config = new Properties();
        config.putAll(Map.of(
            "bootstrap.servers", address,
            "state.dir", directory,
            "group.protocol", "streams",
            "application.id", name,
            "replication.factor", replicationFactor,
            "default.key.serde", Serdes.StringSerde.class,
            "default.value.serde", Serdes.StringSerde.class));
        var builder = new StreamsBuilder();
        builder.<String, String>stream(name)
            .groupBy((key, value) -> value)
            .count(Materialized.as(Stores.inMemoryKeyValueStore("counts")));
        new KafkaStreams(builder.build(), config).start();
    }
}
