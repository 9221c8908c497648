import java.util.Map;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.Stores;

/**
 * Runs one Kafka Streams application per group protocol, each with a repartition topic and a changelog.
 * The application PROTOCOL-app counts the values of PROTOCOL-words. All stop when standard input is closed.
 *
 * <p>Usage: WordCount BOOTSTRAP STATE_DIRECTORY PROTOCOL...
 */
public class WordCount {
    public static void main(String[] args) throws Exception {
        for (int i = 2; i < args.length; i++) {
            var config = new Properties();
            config.putAll(Map.of(
                "bootstrap.servers", args[0],
                "state.dir", args[1],
                "group.protocol", args[i],
                "application.id", args[i] + "-app",
                "commit.interval.ms", "500",
                "default.key.serde", Serdes.StringSerde.class,
                "default.value.serde", Serdes.StringSerde.class));
            if (args[i].equals("classic")) config.put("session.timeout.ms", "10000");
            var builder = new StreamsBuilder();
            builder.<String, String>stream(args[i] + "-words")
                .groupBy((key, word) -> word)
                .count(Materialized.as(Stores.inMemoryKeyValueStore("counts")));
            new KafkaStreams(builder.build(), config).start();
        }
        System.in.read();
        Runtime.getRuntime().halt(0);
    }
}
