// A transactional producer whose own thread is paused for a moment, as a scheduler may do. A debugger chooses the place.
// The producer commits the records 1 and 2, and aborts record 3. It prints "committed".
// java PausedSender.java SERVERS TOPIC before|after commit|flush SOURCE

import com.sun.jdi.Bootstrap;
import com.sun.jdi.Method;
import com.sun.jdi.VirtualMachine;
import com.sun.jdi.event.BreakpointEvent;
import com.sun.jdi.event.EventSet;
import com.sun.jdi.request.EventRequest;
import java.io.PrintStream;
import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

public class PausedSender {
    static final String ACCUMULATOR = "org.apache.kafka.clients.producer.internals.RecordAccumulator";
    static final long PAUSE_MS = 1000;

    /** It waits for a line where the debugger must act. */
    static void produce(String servers, String topic, boolean flushes) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", servers, "transactional.id", topic);
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        Scanner debugger = new Scanner(System.in);
        producer.initTransactions();
        producer.beginTransaction();
        producer.send(new ProducerRecord<>(topic, "1")).get();
        System.out.println("idle");
        debugger.nextLine();
        producer.flush();  // nothing is left to send, but it wakes the thread
        debugger.nextLine();
        producer.send(new ProducerRecord<>(topic, "2"));
        if (flushes) {
            producer.flush();
        }
        producer.commitTransaction();

        producer.beginTransaction();
        producer.send(new ProducerRecord<>(topic, "3"));
        producer.flush();
        producer.abortTransaction();
        System.out.println("committed");
        Runtime.getRuntime().halt(0);
    }

    static VirtualMachine launch(String program) throws Exception {
        var connector = Bootstrap.virtualMachineManager().defaultConnector();
        var options = connector.defaultArguments();
        options.get("options").setValue("-cp \"" + System.getProperty("java.class.path") + "\"");
        options.get("main").setValue(program);
        VirtualMachine machine = connector.launch(options);
        machine.eventQueue().remove().resume();
        return machine;
    }

    /** Pauses the producer's thread once, just before or just after it has asked whether a batch is incomplete. */
    static void pauseOnce(VirtualMachine machine, boolean isAfter) throws Exception {
        PrintStream producer = new PrintStream(machine.process().getOutputStream(), true);
        Method method = machine.classesByName(ACCUMULATOR).get(0).methodsByName("hasIncomplete").get(0);
        var place = method.locationOfCodeIndex(isAfter ? method.bytecodes().length - 1 : 0);
        var breakpoint = machine.eventRequestManager().createBreakpointRequest(place);
        breakpoint.setSuspendPolicy(EventRequest.SUSPEND_EVENT_THREAD);
        breakpoint.enable();
        producer.println();
        EventSet events = machine.eventQueue().remove();
        while (events.stream().noneMatch(BreakpointEvent.class::isInstance)) {
            events = machine.eventQueue().remove();
        }
        breakpoint.disable();
        producer.println();
        Thread.sleep(PAUSE_MS);
        events.resume();
    }

    public static void main(String[] arguments) throws Exception {
        if (arguments[0].equals("produce")) {
            produce(arguments[1], arguments[2], arguments[3].equals("flush"));
        }
        String source = "\"" + arguments[4] + "\"";
        VirtualMachine machine = launch(String.join(" ", source, "produce", arguments[0], arguments[1], arguments[3]));
        Runtime.getRuntime().addShutdownHook(new Thread(machine.process()::destroyForcibly));
        Scanner output = new Scanner(machine.process().getInputStream());
        output.nextLine();
        pauseOnce(machine, arguments[2].equals("after"));
        System.out.println(output.nextLine());
    }
}
