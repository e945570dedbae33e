import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import kafka.server.KafkaConfig;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.coordinator.group.GroupConfig;
import org.apache.kafka.storage.internals.log.LogConfig;

/** `list` prints Kafka's settings. `parse` says for each line of a role, a name and a value whether Kafka takes it. */
public class Definitions {
    public static void main(String[] arguments) {
        Map<String, ConfigDef> roles = new LinkedHashMap<>();
        roles.put("broker", KafkaConfig.configDef());
        roles.put("topic", LogConfig.configDefCopy());
        roles.put("producer", ProducerConfig.configDef());
        roles.put("consumer", ConsumerConfig.configDef());
        roles.put("group", GroupConfig.CONFIG_DEF);
        if (arguments[0].equals("list")) {
            roles.forEach((role, all) -> new TreeMap<>(all.configKeys()).values().forEach(key -> print(role, key)));
        } else {
            new BufferedReader(new InputStreamReader(System.in)).lines().map(line -> line.split("\t", -1))
                .forEach(words -> System.out.println(takes(roles.get(words[0]).configKeys().get(words[1]), words[2])));
        }
    }

    static void print(String role, ConfigDef.ConfigKey key) {
        String validator = key.validator == null ? "" : key.validator.getClass().getSimpleName() + " " + key.validator;
        String value = key.hasDefault() ? text(key.defaultValue) : "";
        System.out.println(String.join("\t", role, key.name, key.type.name(), value, validator));
    }

    static String text(Object value) {
        if (value instanceof List<?> items) {
            return items.stream().map(Definitions::text).collect(Collectors.joining(","));
        }
        return value instanceof Class<?> type ? type.getName() : value == null ? "" : value.toString();
    }

    static boolean takes(ConfigDef.ConfigKey key, String text) {
        try {
            Object value = ConfigDef.parseType(key.name, text, key.type);
            if (key.validator != null) {
                key.validator.ensureValid(key.name, value);
            }
            return true;
        } catch (ConfigException refusal) {
            return false;
        }
    }
}
