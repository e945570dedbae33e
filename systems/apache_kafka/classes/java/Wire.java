package logproof;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.lang.reflect.InvocationTargetException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.protocol.Message;
import org.apache.kafka.common.protocol.ObjectSerializationCache;
import org.apache.kafka.common.requests.AbstractRequest;

/** Requests, responses and records of any of Kafka's schemas, as JSON with the fields of that schema. */
public final class Wire {
    private Wire() {}

    /** The request of an API such as "JoinGroup". */
    @SuppressWarnings("unchecked")
    public static <T extends ApiMessage> T read(String api, JsonNode data, short version) {
        return (T) convert("org.apache.kafka.common.message." + api + "RequestDataJsonConverter", "read", JsonNode.class, data, version);
    }

    /** What the receiver of a message gets: it is written to bytes, and read again. */
    public static ObjectNode write(Message message, short version) {
        try {
            Message received = message.getClass().getConstructor().newInstance();
            received.read(new ByteBufferAccessor(bytesOf(message, version)), version);
            String converter = message.getClass().getName() + "JsonConverter";
            return (ObjectNode) convert(converter, "write", message.getClass(), received, version);
        } catch (ReflectiveOperationException error) {
            throw new Driver.DoesNotFit(message.getClass().getName() + " can't be created: " + error);
        }
    }

    /** The response that a broker sends if the handler of a request throws. */
    public static ObjectNode refusal(String api, ApiMessage request, short version, Throwable cause) {
        ApiKeys key = Arrays.stream(ApiKeys.values()).filter(one -> one.name.equals(api)).findFirst().orElseThrow();
        try {
            var parsed = AbstractRequest.parseRequest(key, version, new ByteBufferAccessor(bytesOf(request, version)));
            return write(parsed.request.getErrorResponse(0, cause).data(), version);
        } catch (RuntimeException malformed) {
            return JsonNodeFactory.instance.objectNode().put("errorCode", Errors.forException(cause).code());
        }
    }

    private static ByteBuffer bytesOf(Message message, short version) {
        ObjectSerializationCache cache = new ObjectSerializationCache();
        ByteBuffer bytes = ByteBuffer.allocate(message.size(cache, version));
        message.write(new ByteBufferAccessor(bytes), cache, version);
        return bytes.flip();
    }

    private static Object convert(String converter, String method, Class<?> type, Object value, short version) {
        try {
            return Class.forName(converter).getMethod(method, type, short.class).invoke(null, value, version);
        } catch (InvocationTargetException error) {
            throw error.getCause() instanceof RuntimeException cause ? cause : new IllegalStateException(error.getCause());
        } catch (ReflectiveOperationException error) {
            throw new Driver.DoesNotFit(converter + " has no method " + method);
        }
    }
}
