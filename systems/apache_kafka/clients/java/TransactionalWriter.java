package logproof.clients;

import org.apache.kafka.common.errors.InvalidPidMappingException;
import org.apache.kafka.common.errors.OutOfOrderSequenceException;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.errors.TimeoutException;

/** Commits and aborts transactions. It handles errors as the Javadoc says, and replaces a failed producer. */
class TransactionalWriter extends Writer {
    private static final int RECORDS_MAX = 4;

    @Override
    void run() throws InterruptedException {
        while (!isStopping) {
            workWithNewProducer();
        }
    }

    void workWithNewProducer() throws InterruptedException {
        openProducer();
        try {
            callUntilDone("initTransactions", producer::initTransactions);
            work();
        } catch (Failure fatal) {
            pause();
        }
        closeProducer();
    }

    void work() throws InterruptedException {
        while (!isStopping) {
            transact(() -> {
                for (int left = 1 + random.nextInt(RECORDS_MAX); left > 0; left--) {
                    sendNewRecord();
                    if (random.nextBoolean()) {
                        pause();
                    }
                }
            });
        }
    }

    /** Returns whether the transaction is committed. Throws a Failure if the producer must be closed. */
    boolean transact(Action content) throws InterruptedException {
        call("beginTransaction", producer::beginTransaction);
        emit("begins");
        boolean isCommitting = false;
        try {
            content.run();
            if (!option("stays.open").isEmpty()) { // or most aborts would come before any record is written
                pause();
            }
            if (!happens("abort")) {
                isCommitting = true;
                emit("commits");
                callUntilDone("commitTransaction", producer::commitTransaction);
                emit("committed");
                return true;
            }
        } catch (Failure failure) {
            if (isFatal(failure.getCause()) || (isCommitting && failure.getCause() instanceof TimeoutException)) {
                throw failure;
            }
        }
        callUntilDone("abortTransaction", producer::abortTransaction);
        emit("aborted");
        return false;
    }

    private static boolean isFatal(Throwable error) {
        return error instanceof ProducerFencedException
            || error instanceof OutOfOrderSequenceException
            || error instanceof InvalidPidMappingException;
    }
}
