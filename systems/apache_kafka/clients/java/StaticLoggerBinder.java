package org.slf4j.impl;

import logproof.clients.PrintingLogger;
import org.slf4j.ILoggerFactory;

/** SLF4J looks for a class with this name. */
public final class StaticLoggerBinder {
    public static StaticLoggerBinder getSingleton() {
        return new StaticLoggerBinder();
    }

    public String getLoggerFactoryClassStr() {
        return getClass().getName();
    }

    public ILoggerFactory getLoggerFactory() {
        return PrintingLogger::new;
    }
}
