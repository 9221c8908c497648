import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import org.apache.kafka.server.config.DynamicConfig;
import org.apache.kafka.server.config.ServerTopicConfigSynonyms;
import org.apache.kafka.storage.internals.log.LogConfig;

/** Prints every topic config, and every dynamic broker config with the topic config that inherits it. */
public class DynamicConfigs {
    public static void main(String[] args) {
        for (String name : new TreeSet<>(LogConfig.configNames())) {
            System.out.println("topic " + name + " " + name);
        }
        Map<String, String> inherited = new TreeMap<>();
        ServerTopicConfigSynonyms.TOPIC_CONFIG_SYNONYMS.forEach((topic, broker) -> inherited.put(broker, topic));
        for (String name : new TreeSet<>(DynamicConfig.Broker.names())) {
            System.out.println("broker " + name + " " + inherited.getOrDefault(name, name));
        }
    }
}
