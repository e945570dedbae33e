import com.fasterxml.jackson.databind.ObjectMapper;
import java.util.Map;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.ThreadContext;
import org.apache.logging.log4j.message.StringMapMessage;
import org.slf4j.LoggerFactory;
import org.slf4j.MDC;

/** Logs the steps on standard input with log4j or with Logback, as the argument says. */
public class Loggers {
    public record Step(String action, Map<String, Object> context, Map<String, Object> parameters) {}

    public static void main(String[] arguments) throws Exception {
        var steps = new ObjectMapper().readerFor(Step.class).<Step>readValues(System.in);
        steps.forEachRemaining(arguments[0].equals("logback") ? Loggers::logWithLogback : Loggers::logWithLog4j);
    }

    static void logWithLog4j(Step step) {
        ThreadContext.clearMap();
        step.context.forEach((key, value) -> ThreadContext.put(key, String.valueOf(value)));
        var message = new StringMapMessage().with("event", step.action);
        step.parameters.forEach((key, value) -> message.with(key, String.valueOf(value)));
        LogManager.getLogger("broker").info(message);
    }

    static void logWithLogback(Step step) {
        MDC.clear();
        step.context.forEach((key, value) -> MDC.put(key, String.valueOf(value)));
        var event = LoggerFactory.getLogger("broker").atInfo();
        step.parameters.forEach(event::addKeyValue);
        event.log(step.action);
    }
}
