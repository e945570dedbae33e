package logproof.simulation;

/** The patched class Thread implements this, since the real start of a simulated thread waits for its first turn. */
public interface RealThread {
    void startReally();
}
