package logproof.simulation;

import static logproof.simulation.Hook.Where.*;

import java.lang.invoke.CallSite;
import java.lang.invoke.ConstantCallSite;
import java.lang.invoke.LambdaConversionException;
import java.lang.invoke.LambdaMetafactory;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles.Lookup;
import java.lang.invoke.MethodType;
import java.lang.reflect.Method;

/** A method reference reaches the hook of its method. Reflection would miss that hook, and gives no verdict. */
public final class IndirectCalls {
    private IndirectCalls() {}

    @Hook(at = CALLS_OF_PROGRAMS, of = "java/lang/invoke/LambdaMetafactory.metafactory")
    public static CallSite link(
            Lookup caller, String name, MethodType factory, MethodType erased, MethodHandle target, MethodType actual)
            throws LambdaConversionException {
        MethodType fitted = fit(caller, factory, target);
        return withType(factory, LambdaMetafactory.metafactory(caller, name, fitted, erased, target, actual));
    }

    @Hook(at = CALLS_OF_PROGRAMS, of = "java/lang/invoke/LambdaMetafactory.altMetafactory")
    public static CallSite linkWithFlags(Lookup caller, String name, MethodType factory, Object... arguments)
            throws LambdaConversionException {
        MethodType fitted = fit(caller, factory, (MethodHandle) arguments[1]);
        return withType(factory, LambdaMetafactory.altMetafactory(caller, name, fitted, arguments));
    }

    /** `worker::isAlive` may capture a subclass of Thread. A static hook must capture exactly its parameter's type. */
    private static MethodType fit(Lookup caller, MethodType factory, MethodHandle target) {
        if (factory.parameterCount() == 0 || factory.parameterType(0) == target.type().parameterType(0)) {
            return factory;
        }
        boolean isHook = caller.revealDirect(target).getDeclaringClass().getPackage() == Hook.class.getPackage();
        return isHook ? factory.changeParameterType(0, target.type().parameterType(0)) : factory;
    }

    private static CallSite withType(MethodType type, CallSite site) {
        return site.type().equals(type) ? site : new ConstantCallSite(site.getTarget().asType(type));
    }

    @Hook(at = ENTRY, of = "java/lang/reflect/Method.invoke")
    public static void invoke(Method method, Object receiver, Object[] arguments) {
        refuseIfHooked(method.getDeclaringClass(), method.getName());
        if (method.getDeclaringClass() == Object.class && method.getName().equals("hashCode")) {
            HashHooks.decide(receiver);
        }
    }

    @Hook(at = ENTRY, of = "java/lang/invoke/MethodHandles$Lookup.unreflect")
    public static void unreflect(Lookup lookup, Method method) {
        refuseIfHooked(method.getDeclaringClass(), method.getName());
    }

    @Hook(at = ENTRY, of = {
        "java/lang/invoke/MethodHandles$Lookup.findVirtual", "java/lang/invoke/MethodHandles$Lookup.findStatic",
    })
    public static void find(Lookup lookup, Class<?> owner, String name, MethodType type) {
        refuseIfHooked(owner, name);
    }

    private static void refuseIfHooked(Class<?> owner, String name) {
        boolean isHooked = switch (name) {
            case "wait", "notify", "notifyAll" -> owner == Object.class;
            case "sleep", "join", "isAlive", "holdsLock" -> Thread.class.isAssignableFrom(owner);
            case "nanoTime", "currentTimeMillis", "identityHashCode" -> owner == System.class;
            default -> false;
        };
        if (isHooked) {
            Escapes.refuse("reaches " + owner.getName() + "." + name + " through reflection");
        }
    }
}
