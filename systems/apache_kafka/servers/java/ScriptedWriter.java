package logproof.clients;

import java.util.List;

/** A producer that does what its input says, until the faults are over. It skips what the API forbids. */
final class ScriptedWriter extends Writer {
    @Override
    void run() throws InterruptedException {
        openProducer();
        boolean isTransactional = settings.containsKey("transactional.id");
        if (isTransactional) {
            callUntilDone("initTransactions", producer::initTransactions);
        }
        emit("ready");
        boolean isOpen = false;
        for (List<String> command : Programs.commands()) {
            boolean ends = List.of("commit", "abort").contains(command.get(0));
            boolean needsTransaction = ends || (isTransactional && command.get(0).equals("send"));
            if (needsTransaction && !isOpen) { // as after a restart
                emit("missed:", command.get(0), "without a transaction");
                continue;
            }
            if (command.get(0).equals("begin") && (isOpen || !isTransactional)) {
                emit("missed:", "begin", isOpen ? "within a transaction" : "without a transactional id");
                continue;
            }
            isOpen = command.get(0).equals("begin") || (isOpen && !ends);
            switch (command.get(0)) {
                case "send" -> sendNewRecord(Programs.partition(command.get(1)));
                case "begin" -> {
                    call("beginTransaction", producer::beginTransaction);
                    emit("begins");
                }
                case "commit" -> {
                    emit("commits");
                    callUntilDone("commitTransaction", producer::commitTransaction);
                    emit("committed");
                }
                case "abort" -> {
                    callUntilDone("abortTransaction", producer::abortTransaction);
                    emit("aborted");
                }
                default -> {
                    closeProducer();
                    return;
                }
            }
        }
    }
}
