import javassist.ClassPool;

/** Writes a ClassicGroup that accepts each commit into the folder of its argument. */
public class Unfence {
    public static void main(String[] arguments) throws Exception {
        String group = "org.apache.kafka.coordinator.group.";
        var type = ClassPool.getDefault().get(group + "classic.ClassicGroup");
        type.getDeclaredMethod("validateOffsetCommit").setBody("return " + group + "CommitPartitionValidator.NO_OP;");
        type.writeFile(arguments[0]);
    }
}
