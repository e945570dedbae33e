package logproof.rewriting;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Pattern;
import logproof.classfile.ClassFile;

/** What keeps the processes of a world apart, although they have one class loader. Two properties of the JVM say it. */
final class SharedClasses {
    /** Each process has its own static fields of a class if one of them matches this, as "CLASS DESCRIPTOR". */
    private final Pattern statefulFields = Pattern.compile(System.getProperty("logproof.statefulFields", ""));
    /** Classes that fill static caches. No thread is held up in them, since only the first process would be. */
    private final Pattern cachingClasses = Pattern.compile(System.getProperty("logproof.cachingClasses", ""));
    private final Map<String, Boolean> stateful = new HashMap<>();

    boolean fillsCaches(String name) {
        return cachingClasses.matcher(name).matches();
    }

    boolean hasState(String name, ClassLoader loader) {
        return !statefulFields.pattern().isEmpty() && stateful.computeIfAbsent(name, key -> readHasState(name, loader));
    }

    private boolean readHasState(String name, ClassLoader loader) {
        URL url = loader instanceof URLClassLoader own ? own.findResource(name + ".class") : null;
        if (url == null) {
            return false;
        }
        try (InputStream input = url.openStream()) {
            ClassFile file = new ClassFile(input.readAllBytes());
            return file.isPlainClass
                && file.staticFields.stream().anyMatch(type -> statefulFields.matcher(name + " " + type).matches());
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }
}
