package logproof.simulation;

import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Gives each process its own static fields of some classes, though all processes share the class loader.
 *
 * <p>Only one process runs at a time, so the values are swapped when another process touches one. The initializer of
 * such a class has become a method, which runs once in each process.
 */
public final class Statics {
    public static final String INITIALIZER = "initializeStatics$";
    private static final Map<Class<?>, Statics> ALL = new HashMap<>();

    private final List<Field> fields;
    private final Object[] defaults;
    private Method initializer;
    private SimulatedProcess owner;

    private Statics(Class<?> type) throws IllegalAccessException {
        fields = Arrays.stream(type.getDeclaredFields()).filter(it -> Modifier.isStatic(it.getModifiers())).toList();
        fields.forEach(field -> field.setAccessible(true));
        defaults = values();
        for (Method method : type.getDeclaredMethods()) {
            if (method.getName().equals(INITIALIZER)) {
                method.setAccessible(true);
                initializer = method;
            }
        }
    }

    /** The rewriter puts this before each access. */
    public static void enter(Class<?> type) throws ReflectiveOperationException {
        SimulatedProcess process = SimulatedProcess.current();
        Statics statics = ALL.get(type);
        if (statics == null) {
            statics = new Statics(type);
            ALL.put(type, statics);
        }
        if (process != null && statics.owner != process) {
            statics.handOver(type, process);
        }
    }

    private void handOver(Class<?> type, SimulatedProcess process) throws ReflectiveOperationException {
        if (owner != null) {
            owner.statics.put(type.getName(), values());
        }
        owner = process;
        Object[] values = (Object[]) process.statics.getOrDefault(type.getName(), defaults);
        for (int index = 0; index < values.length; index++) {
            fields.get(index).set(null, values[index]);
        }
        if (values == defaults && initializer != null) {
            initializer.invoke(null);
        }
    }

    private Object[] values() throws IllegalAccessException {
        Object[] values = new Object[fields.size()];
        for (int index = 0; index < values.length; index++) {
            values[index] = fields.get(index).get(null);
        }
        return values;
    }
}
