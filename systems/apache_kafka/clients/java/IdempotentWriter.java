package logproof.clients;

/** Sends records without waiting for them, and now and then flushes. */
final class IdempotentWriter extends Writer {
    @Override
    void run() throws InterruptedException {
        openProducer();
        try {
            while (!isStopping) {
                sendNewRecord();
                if (happens("flush")) {
                    call("flush", producer::flush);
                    emit("flushed");
                }
                pause();
            }
        } finally {
            closeProducer();
        }
    }
}
