package logproof.simulation;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.net.JarURLConnection;
import java.net.URL;
import java.net.URLClassLoader;
import java.net.URLConnection;
import java.security.CodeSigner;
import java.security.CodeSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.jar.Manifest;

/** The classes of a program. Their files are read once, and each process defines them anew. */
final class ClassPath {
    /**
     * The codecs of Kafka's batches. Their native code only computes, so it may run. A JVM loads a native library for
     * one class loader only, so all processes share these packages.
     */
    static final List<String> CODECS = List.of("net.jpountz.", "org.xerial.snappy.", "com.github.luben.zstd.");

    private record Definition(byte[] bytes, URL source, Manifest manifest) {}

    private final URL[] urls;
    private final boolean sharesClasses;
    private final Loader shared;
    private final Map<String, Optional<Definition>> definitions = new ConcurrentHashMap<>();
    private final Map<String, Optional<Manifest>> manifests = new ConcurrentHashMap<>();

    ClassPath(String path, boolean sharesClasses) throws IOException {
        String[] entries = path.split(File.pathSeparator);
        urls = new URL[entries.length];
        for (int index = 0; index < entries.length; index++) {
            urls[index] = new File(entries[index]).getCanonicalFile().toURI().toURL();
        }
        this.sharesClasses = sharesClasses;
        shared = new Loader();
    }

    ClassLoader loaderForProcess() {
        return sharesClasses ? shared : new Loader();
    }

    void release(ClassLoader loader) throws IOException {
        if (loader != shared) {
            ((Loader) loader).close();
        }
    }

    private Optional<Definition> read(String name) throws IOException {
        String path = name.replace('.', '/') + ".class";
        URL url = shared.findResource(path);
        if (url == null) {
            return Optional.empty();
        }
        URLConnection connection = url.openConnection();
        try (InputStream input = connection.getInputStream()) {
            byte[] bytes = input.readAllBytes();
            if (connection instanceof JarURLConnection jar) {
                return Optional.of(new Definition(bytes, jar.getJarFileURL(), manifestOf(jar)));
            }
            int packages = path.split("/").length - 1;
            URL folder = new URL(url, "./" + "../".repeat(packages));
            return Optional.of(new Definition(bytes, folder, null));
        }
    }

    private Manifest manifestOf(JarURLConnection jar) throws IOException {
        String key = jar.getJarFileURL().toString();
        if (!manifests.containsKey(key)) {
            manifests.put(key, Optional.ofNullable(jar.getManifest()));
        }
        return manifests.get(key).orElse(null);
    }

    private final class Loader extends URLClassLoader {
        static {
            registerAsParallelCapable();
        }

        Loader() {
            super(urls, getPlatformClassLoader());
        }

        @Override
        protected Class<?> findClass(String name) throws ClassNotFoundException {
            if (this != shared && Stacks.startsWithAny(name, CODECS)) {
                return shared.loadClass(name);
            }
            try {
                if (!definitions.containsKey(name)) {
                    definitions.put(name, read(name));
                }
            } catch (IOException error) {
                throw new ClassNotFoundException(name, error);
            }
            Definition definition = definitions.get(name).orElseThrow(() -> new ClassNotFoundException(name));
            String packageName = name.substring(0, Math.max(name.lastIndexOf('.'), 0));
            if (definition.manifest != null && getDefinedPackage(packageName) == null) {
                definePackage(packageName, definition.manifest, definition.source);
            }
            CodeSource source = new CodeSource(definition.source, (CodeSigner[]) null);
            return defineClass(name, definition.bytes, 0, definition.bytes.length, source);
        }
    }
}
