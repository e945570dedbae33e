// A debugger that pauses two threads of a broker for a moment, as a slow disk may do. It prints where it is.
// java PausedCheckpoint.java PORT overlap|one-by-one

import com.sun.jdi.Bootstrap;
import com.sun.jdi.IncompatibleThreadStateException;
import com.sun.jdi.ThreadReference;
import com.sun.jdi.VirtualMachine;
import com.sun.jdi.event.BreakpointEvent;
import com.sun.jdi.event.EventSet;
import com.sun.jdi.request.BreakpointRequest;
import com.sun.jdi.request.EventRequest;
import java.util.List;

public class PausedCheckpoint {
    static final String EPOCHS = "org.apache.kafka.storage.internals.epoch.LeaderEpochFileCache";
    static final long WRITE_MS = 1000;

    static VirtualMachine attach(String port) throws Exception {
        var connector = Bootstrap.virtualMachineManager().attachingConnectors().stream()
            .filter(any -> any.name().endsWith("SocketAttach")).findFirst().orElseThrow();
        var options = connector.defaultArguments();
        options.get("hostname").setValue("127.0.0.1");
        options.get("port").setValue(port);
        return connector.attach(options);
    }

    static boolean writesEpochs(ThreadReference thread) throws IncompatibleThreadStateException {
        return thread.frames().stream().anyMatch(frame -> frame.location().declaringType().name().equals(EPOCHS));
    }

    /** Pauses the next thread that calls a method to write leader epochs. */
    static EventSet pauseAt(VirtualMachine broker, String type, String method, String announcement) throws Exception {
        var requests = broker.eventRequestManager();
        List<BreakpointRequest> breakpoints = broker.classesByName(type).get(0).methodsByName(method).stream()
            .map(overload -> requests.createBreakpointRequest(overload.location())).toList();
        for (BreakpointRequest breakpoint : breakpoints) {
            breakpoint.setSuspendPolicy(EventRequest.SUSPEND_EVENT_THREAD);
            breakpoint.enable();
        }
        System.out.println(announcement);
        while (true) {
            EventSet events = broker.eventQueue().remove();
            if (events.iterator().next() instanceof BreakpointEvent event && writesEpochs(event.thread())) {
                requests.deleteEventRequests(breakpoints);
                return events;
            }
            events.resume();
        }
    }

    public static void main(String[] arguments) throws Exception {
        VirtualMachine broker = attach(arguments[0]);
        EventSet oldWrite = pauseAt(broker, EPOCHS, "writeIfDirExists", "awaits the old write");
        if (arguments[1].equals("one-by-one")) {
            oldWrite.resume();
            Thread.sleep(WRITE_MS);
        }
        String utils = "org.apache.kafka.common.utils.Utils";
        EventSet newWrite = pauseAt(broker, utils, "atomicMoveWithFallback", "awaits the new write");
        oldWrite.resume();
        Thread.sleep(WRITE_MS);
        newWrite.resume();
        System.out.println("has resumed both");
    }
}
