import java.math.BigDecimal;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.connect.data.*;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;

/** Writes records with Kafka's serializers, JsonConverter and Streams. Arguments: servers, input, output, state directory. */
public class RealWriters {
    static final long AT = 1790000040000L;

    public static void main(String[] args) throws Exception {
        String servers = args[0], input = args[1], output = args[2];
        if (!servers.matches("(127\\.0\\.0\\.1:\\d+,?)+")) throw new IllegalArgumentException("not loopback");
        var bytes = new ByteArraySerializer();
        try (var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", servers), bytes, bytes)) {
            for (byte[][] pair : pairs()) producer.send(new ProducerRecord<>(output, pair[0], pair[1])).get();
            for (String user : List.of("user1", "user7", "user7"))
                producer.send(new ProducerRecord<>(input, user.getBytes(), "click".getBytes())).get();
        }
        count(servers, input, output, args[3]);
    }

    static byte[][][] pairs() {
        Schema key = SchemaBuilder.struct().field("id", Schema.INT32_SCHEMA).build();
        Schema row = SchemaBuilder.struct().field("total", Decimal.schema(2)).field("at", Timestamp.SCHEMA)
            .field("day", org.apache.kafka.connect.data.Date.SCHEMA).field("clock", Time.SCHEMA).build();
        Struct order = new Struct(row).put("total", new BigDecimal("-12345678901234567.80"))
            .put("at", new java.util.Date(AT + 123)).put("day", new java.util.Date(86400000L))
            .put("clock", new java.util.Date(3723004L));
        UUID uuid = UUID.fromString("b7b4a7f0-9c96-4e4a-a687-fb5de9ef0c63");
        return new byte[][][] {
            {new IntegerSerializer().serialize("", -7), new DoubleSerializer().serialize("", 21.5)},
            {new LongSerializer().serialize("", 987654321L), new LongSerializer().serialize("", 1500L)},
            {new UUIDSerializer().serialize("", uuid), new StringSerializer().serialize("", "text")},
            {json(new Struct(key).put("id", 1007), true), json(order, true)},
            {json(new Struct(key).put("id", 1008), false), new IntegerSerializer().serialize("", 42)},
        };
    }

    static byte[] json(Struct struct, boolean hasSchema) {
        var converter = new JsonConverter();
        converter.configure(Map.of("schemas.enable", hasSchema), false);
        return converter.fromConnectData("", struct.schema(), struct);
    }

    static void count(String servers, String input, String output, String directory) throws Exception {
        var counted = new CountDownLatch(3);
        var builder = new StreamsBuilder();
        builder.stream(input, Consumed.with(Serdes.String(), Serdes.String()).withTimestampExtractor((r, t) -> AT + 5))
            .groupByKey().windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofMinutes(1)))
            .count(Materialized.<String, Long>as(org.apache.kafka.streams.state.Stores.inMemoryWindowStore(
                "counts", Duration.ofHours(1), Duration.ofMinutes(1), false)).withLoggingDisabled().withCachingDisabled())
            .toStream().peek((key, count) -> counted.countDown())
            .to(output, Produced.with(WindowedSerdes.timeWindowedSerdeFrom(String.class, 60000), Serdes.Long()));
        var config = new Properties();
        config.putAll(Map.of("bootstrap.servers", servers, "application.id", input, "state.dir", directory));
        try (var streams = new KafkaStreams(builder.build(), config)) {
            streams.start();
            if (!counted.await(4, TimeUnit.MINUTES)) throw new TimeoutException("Streams counted nothing");
        }
    }
}
