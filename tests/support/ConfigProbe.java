import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.File;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import kafka.server.ConfigHelper;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.DescribeConfigsRequestData.DescribeConfigsResource;
import org.apache.kafka.common.message.DescribeConfigsResponseData.DescribeConfigsResult;
import org.apache.kafka.common.message.DescribeConfigsResponseDataJsonConverter.DescribeConfigsResultJsonConverter;
import scala.jdk.javaapi.CollectionConverters;

/** Runs the KafkaConfig of the release on the class path. Usage: definitions|validate|describe INPUT OUTPUT */
public class ConfigProbe {
    public static void main(String[] args) throws Exception {
        var json = new ObjectMapper();
        var results = new ArrayList<Object>();
        if (args[0].equals("definitions")) {
            KafkaConfig.configDef().configKeys().values().forEach(key -> results.add(definition(key)));
        }
        for (Properties file : json.readValue(new File(args[1]), Properties[].class)) {
            KafkaConfig config;
            try {
                config = KafkaConfig.fromProps(file, false);
            } catch (Exception error) {
                results.add(Map.of("error", error.toString()));
                continue;
            }
            results.add(args[0].equals("describe") ? describe(config, file) : Map.of());
        }
        json.writeValue(new File(args[2]), results);
    }

    static Object definition(ConfigDef.ConfigKey key) {
        var fields = new TreeMap<String, Object>(Map.of("name", key.name, "type", key.type));
        fields.put("default", key.hasDefault() ? ConfigDef.convertToString(key.defaultValue, key.type) : null);
        fields.put("validator", key.validator == null ? "" : key.validator.toString());
        return fields;
    }

    /** Returns the node's DescribeConfigs response for the keys in its file. Only Kafka 3 has this signature. */
    static Object describe(KafkaConfig config, Properties file) throws Exception {
        var resource = new DescribeConfigsResource()
            .setResourceType(ConfigResource.Type.BROKER.id())
            .setResourceName(String.valueOf(config.brokerId()))
            .setConfigurationKeys(List.copyOf(file.stringPropertyNames()));
        var results = (scala.collection.immutable.List<?>) ConfigHelper.class
            .getMethod("describeConfigs", scala.collection.immutable.List.class, boolean.class, boolean.class)
            .invoke(new ConfigHelper(null, config, null), CollectionConverters.asScala(List.of(resource)).toList(), true, false);
        return DescribeConfigsResultJsonConverter.write((DescribeConfigsResult) results.head(), (short) 4);
    }
}
