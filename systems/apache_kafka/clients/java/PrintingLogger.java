package logproof.clients;

import java.util.List;
import org.slf4j.helpers.FormattingTuple;
import org.slf4j.helpers.MarkerIgnoringBase;
import org.slf4j.helpers.MessageFormatter;

/** Prints Kafka's log as events. It is the only place where most exceptions of Kafka's own threads show. */
public final class PrintingLogger extends MarkerIgnoringBase {
    private static final List<String> LEVELS = List.of("trace", "debug", "info", "warn", "error");
    private static final int TRACE = 0, DEBUG = 1, INFO = 2, WARN = 3, ERROR = 4;
    private static final int LOWEST = LEVELS.indexOf(System.getenv().getOrDefault("LOGPROOF_CLIENT_LOG", "error"));
    private static final int INFO_CHARACTERS_MAX = 1000;
    private static final String LEAVES_RECONCILIATION = ".*from RECONCILING to (FENCED|PREPARE_LEAVING).*";

    public PrintingLogger(String name) {
        this.name = name;
    }

    private static boolean isServer() {
        return System.getProperty("logproof.server") != null;
    }

    private static boolean prints(int level) {
        return level >= LOWEST || (level >= INFO && isServer());
    }

    /** With whole servers, only a consumer's own log says when it is fenced, or leaves after a slow poll. */
    private static boolean tellsOfFencing(String format, Object... values) {
        return System.getProperty("logproof.reportsFencing") != null
            && format != null
            && format.contains("transitioned from")
            && MessageFormatter.arrayFormat(format, values).getMessage().matches(LEAVES_RECONCILIATION);
    }

    private static void log(int level, String format, Object... values) {
        if (level == INFO && tellsOfFencing(format, values)) {
            System.out.println("out-while-reconciling");
        }
        if (!prints(level) || format == null) {
            return;
        }
        FormattingTuple entry = MessageFormatter.arrayFormat(format, values);
        String text = entry.getMessage();
        if (!isServer()) {
            text = text.replaceFirst("^\\[.*?\\] ", "");
        } else if (level == INFO) {
            text = text.substring(0, Math.min(text.length(), INFO_CHARACTERS_MAX));
        }
        String error = entry.getThrowable() == null ? "" : " <- " + Workload.describe(entry.getThrowable());
        System.out.println("logs " + LEVELS.get(level) + " " + text.replace('\n', ' ') + error);
    }

    @Override public boolean isTraceEnabled() { return prints(TRACE); }
    @Override public void trace(String text) { log(TRACE, text); }
    @Override public void trace(String text, Throwable error) { log(TRACE, text, error); }
    @Override public void trace(String format, Object value) { log(TRACE, format, value); }
    @Override public void trace(String format, Object first, Object second) { log(TRACE, format, first, second); }
    @Override public void trace(String format, Object... values) { log(TRACE, format, values); }

    @Override public boolean isDebugEnabled() { return prints(DEBUG); }
    @Override public void debug(String text) { log(DEBUG, text); }
    @Override public void debug(String text, Throwable error) { log(DEBUG, text, error); }
    @Override public void debug(String format, Object value) { log(DEBUG, format, value); }
    @Override public void debug(String format, Object first, Object second) { log(DEBUG, format, first, second); }
    @Override public void debug(String format, Object... values) { log(DEBUG, format, values); }

    @Override public boolean isInfoEnabled() { return prints(INFO); }
    @Override public void info(String text) { log(INFO, text); }
    @Override public void info(String text, Throwable error) { log(INFO, text, error); }
    @Override public void info(String format, Object value) { log(INFO, format, value); }
    @Override public void info(String format, Object first, Object second) { log(INFO, format, first, second); }
    @Override public void info(String format, Object... values) { log(INFO, format, values); }

    @Override public boolean isWarnEnabled() { return prints(WARN); }
    @Override public void warn(String text) { log(WARN, text); }
    @Override public void warn(String text, Throwable error) { log(WARN, text, error); }
    @Override public void warn(String format, Object value) { log(WARN, format, value); }
    @Override public void warn(String format, Object first, Object second) { log(WARN, format, first, second); }
    @Override public void warn(String format, Object... values) { log(WARN, format, values); }

    @Override public boolean isErrorEnabled() { return prints(ERROR); }
    @Override public void error(String text) { log(ERROR, text); }
    @Override public void error(String text, Throwable error) { log(ERROR, text, error); }
    @Override public void error(String format, Object value) { log(ERROR, format, value); }
    @Override public void error(String format, Object first, Object second) { log(ERROR, format, first, second); }
    @Override public void error(String format, Object... values) { log(ERROR, format, values); }
}
