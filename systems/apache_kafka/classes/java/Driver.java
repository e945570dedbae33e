package logproof;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** What all drivers share: they read an event as a line of JSON, and respond with a line of JSON. */
public abstract class Driver {
    public static final ObjectMapper MAPPER = new ObjectMapper();
    /** Whether two builds are compared. Each response is then followed by a tab and by the observations of its event. */
    public static final boolean IS_COMPARED = Boolean.getBoolean("logproof.compared");
    private static final List<Object> OBSERVATIONS = new ArrayList<>();
    private static final int IDS_OF_AN_EVENT = 1000;
    private static final Map<Object, Method> METHODS = new HashMap<>();

    /** The driver can't do its own work, for example because Kafka's classes lack a method. This is no fault of Kafka. */
    public static class DoesNotFit extends Error {
        public DoesNotFit(String message) {
            super(message);
        }
    }

    /** Carries out an event. The result is a string with JSON, or something that Jackson can write. */
    protected abstract Object perform(JsonNode event) throws Exception;

    /** Responds to events until the input ends. A response that begins with "!" says why the driver has failed. */
    protected void serve() throws Exception {
        OutputStream output = new FileOutputStream(FileDescriptor.out);
        System.setOut(System.err);
        Repeatable.installRandomIds();
        if (IS_COMPARED) {
            Repeatable.fixOrderOfCollections();
        }
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        try {
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                String response;
                try {
                    Object result = perform(seeded(MAPPER.readTree(line)));
                    response = result instanceof String json ? json : MAPPER.writeValueAsString(result);
                } catch (Exception | LinkageError | DoesNotFit error) {
                    response = "!" + describe(error);
                }
                if (IS_COMPARED) {
                    response = response.replace('\t', ' ') + "\t" + MAPPER.writeValueAsString(OBSERVATIONS);
                    OBSERVATIONS.clear();
                }
                output.write((response + "\n").getBytes(StandardCharsets.UTF_8));
            }
        } catch (Throwable error) {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
        Runtime.getRuntime().halt(0); // Kafka's classes may have started threads.
    }

    /** In a comparison, each event has the seed of its random ids. So a build that draws more of them stays in step. */
    private static JsonNode seeded(JsonNode event) {
        if (event.has("seed")) {
            Repeatable.count = IDS_OF_AN_EVENT * event.get("seed").asLong();
        }
        return event;
    }

    /** Notes something that can be seen from outside, such as a response. `--against` compares nothing else. */
    public static void observe(String kind, Object value) {
        if (IS_COMPARED) {
            OBSERVATIONS.add(Arrays.asList(kind, MAPPER.valueToTree(value)));
        }
    }

    /** Notes a request, a response or a record, as its bytes have it. */
    public static void observe(org.apache.kafka.common.protocol.Message message, short version) {
        if (IS_COMPARED) {
            observe(message.getClass().getSimpleName().replaceFirst("Data$", ""), Wire.write(message, version));
        }
    }

    public static void observeException(Throwable exception) {
        observe("Exception", Map.of("type", exception.getClass().getName()));
    }

    /** An exception with the place where it was thrown, on one line. */
    public static String describe(Throwable error) {
        String place = Arrays.stream(error.getStackTrace())
            .filter(frame -> frame.getClassName().contains("kafka"))
            .map(frame -> " (" + frame.getFileName() + ":" + frame.getLineNumber() + ")")
            .findFirst().orElse("");
        return (error.getClass().getSimpleName() + ": " + error.getMessage() + place).replace('\n', ' ');
    }

    protected static List<Integer> integers(JsonNode array) {
        List<Integer> numbers = new ArrayList<>();
        array.forEach(number -> numbers.add(number.asInt()));
        return numbers;
    }

    protected static List<String> strings(JsonNode array) {
        List<String> texts = new ArrayList<>();
        array.forEach(text -> texts.add(text.asText()));
        return texts;
    }

    /** Reads a private field. */
    public static Object field(Object owner, String name) {
        for (Class<?> type = owner.getClass(); type != null; type = type.getSuperclass()) {
            try {
                Field field = type.getDeclaredField(name);
                field.setAccessible(true);
                return field.get(owner);
            } catch (ReflectiveOperationException error) {
                // A superclass may have it.
            }
        }
        throw new DoesNotFit(owner.getClass().getName() + " has no field " + name);
    }

    /** The method whose name matches a pattern. Of several, it is the one with the most parameters. */
    protected static Method method(Class<?> type, String pattern) {
        return METHODS.computeIfAbsent(Map.entry(type, pattern), key -> {
            Method found = Arrays.stream(type.getDeclaredMethods())
                .filter(method -> method.getName().matches(pattern))
                .max((one, other) -> one.getParameterCount() - other.getParameterCount())
                .orElseThrow(() -> new DoesNotFit(type.getName() + " has no method " + pattern));
            found.setAccessible(true);
            return found;
        });
    }

    /** Calls a method that has gained parameters in later versions of Kafka. Further flags are true, and numbers 0. */
    public static Object call(Object target, String pattern, Object... given) {
        return call(target, target.getClass(), pattern, given);
    }

    /** Calls a method, which may be private, of a superclass of the target. */
    public static Object call(Object target, Class<?> type, String pattern, Object... given) {
        Method method = method(type, pattern);
        Object[] arguments = Arrays.copyOf(given, Math.max(given.length, method.getParameterCount()));
        for (int position = given.length; position < arguments.length; position++) {
            arguments[position] = method.getParameterTypes()[position] == boolean.class ? (Object) true : (Object) 0;
        }
        try {
            return method.invoke(target, arguments);
        } catch (InvocationTargetException error) {
            if (error.getCause() instanceof Error cause) {
                throw cause;
            }
            throw error.getCause() instanceof RuntimeException cause ? cause : new IllegalStateException(error.getCause());
        } catch (IllegalAccessException | IllegalArgumentException error) {
            throw new DoesNotFit(method + " has other parameters than expected");
        }
    }
}
