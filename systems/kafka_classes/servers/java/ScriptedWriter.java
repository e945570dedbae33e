package logproof.clients;

import java.util.List;

/** A producer that does what its input says, until the faults are over. */
final class ScriptedWriter extends Writer {
    @Override
    void run() throws InterruptedException {
        openProducer();
        if (settings.containsKey("transactional.id")) {
            callUntilDone("initTransactions", producer::initTransactions);
        }
        emit("ready");
        boolean isOpen = false;
        for (List<String> command : Programs.commands()) {
            boolean ends = List.of("commit", "abort").contains(command.get(0));
            if (ends && !isOpen) { // as after a restart
                emit("missed:", command.get(0), "without a transaction");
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
