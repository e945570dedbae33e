import javassist.ClassPool;

/** Writes the classes of a coordinator that accepts each commit of a classic group, into the folder of its argument. */
public class Unfence {
    public static void main(String[] arguments) throws Exception {
        String group = "org.apache.kafka.coordinator.group.";
        var type = ClassPool.getDefault().get(group + "classic.ClassicGroup");
        type.getDeclaredMethod("validateOffsetCommit").setBody("return " + group + "CommitPartitionValidator.NO_OP;");
        type.writeFile(arguments[0]);
        // A commit renews the session of its member, which an unknown member does not have.
        var manager = ClassPool.getDefault().get(group + "GroupMetadataManager");
        for (var method : manager.getDeclaredMethods("rescheduleClassicGroupMemberHeartbeat")) {
            method.insertBefore("if ($2 == null) return;");
        }
        manager.writeFile(arguments[0]);
    }
}
