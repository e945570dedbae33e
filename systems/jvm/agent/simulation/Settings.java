package logproof.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** What a process is started with: entries NAME=VALUE that end with a zero byte. A name may come several times. */
final class Settings {
    private final Map<String, List<String>> values = new HashMap<>();

    Settings(byte[] entries) {
        for (String entry : new String(entries, UTF_8).split("\0")) {
            String[] parts = entry.split("=", 2);
            values.computeIfAbsent(parts[0], name -> new ArrayList<>()).add(parts[1]);
        }
    }

    List<String> list(String name) {
        return values.getOrDefault(name, List.of());
    }

    long number(String name) {
        return Long.parseLong(list(name).get(0));
    }

    /** For values that are KEY=VALUE themselves. */
    Map<String, String> map(String name) {
        Map<String, String> map = new LinkedHashMap<>();
        for (String value : list(name)) {
            String[] parts = value.split("=", 2);
            map.put(parts[0], parts.length > 1 ? parts[1] : "");
        }
        return map;
    }
}
