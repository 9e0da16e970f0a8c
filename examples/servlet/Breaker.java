package example;

import java.util.concurrent.TimeUnit;

/** Keeps requests from waiting for nodes that hang. Times are those of System.nanoTime. */
final class Breaker {
  private static final int MAX_TIMEOUTS = 3;
  private static final long PAUSE = TimeUnit.SECONDS.toNanos(5);

  private int timeouts; // since the last answer
  private long countedAt; // of the last timeout
  private long pausedAt;

  /** Returns whether a request may ask the nodes. After three timeouts in a row, one may every five seconds. */
  synchronized boolean admit(long now) {
    if (timeouts < MAX_TIMEOUTS) {
      return true;
    }
    if (now - pausedAt < PAUSE) {
      return false;
    }
    pausedAt = now;
    return true;
  }

  /** Counts a call that has waited in vain. Calls that were under way together count as one: the JVM may have paused. */
  synchronized void recordTimeout(long began, long now) {
    boolean overlapsLast = timeouts > 0 && began - countedAt < 0;
    if (overlapsLast) {
      return;
    }
    timeouts++;
    countedAt = now;
    pausedAt = now;
  }

  synchronized void recordAnswer() {
    timeouts = 0;
  }
}
