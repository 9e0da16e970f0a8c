package example;

import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.function.LongSupplier;

/**
 * Sends releases, and repeats those that may be lost, because a shared limit has only a few slots.
 * That is safe: a release frees only the slots of its own take.
 */
final class Releases {
  private static final Duration FIRST_PAUSE = Duration.ofSeconds(1);
  private static final Duration LONGEST_PAUSE = Duration.ofSeconds(4);
  private static final Duration UNKNOWN_HOLD = Duration.ofMinutes(5); // for a take without an answer
  private static final int MAX_REPEATED = 1000; // at a time; the slots of further releases expire

  interface Sleep {
    void sleep(Duration pause) throws InterruptedException;
  }

  private final ExecutorService background = Executors.newVirtualThreadPerTaskExecutor(); // its threads keep no JVM alive
  private final Semaphore room = new Semaphore(MAX_REPEATED);
  private final Weir weir;
  private final LongSupplier nanoTime;
  private final Sleep sleep;
  private volatile boolean expectsSlots;

  Releases(Weir weir, LongSupplier nanoTime, Sleep sleep) {
    this.weir = weir;
    this.nanoTime = nanoTime;
    this.sleep = sleep;
  }

  /** Waits for the first try. Further tries follow in the background, until the slots have expired after holdFor. */
  void send(JsonObject release, Duration holdFor) {
    if (!trySend(release)) {
      startRepeating(release, holdFor);
    }
  }

  /** Notes that the policy has slots. Until then, a take without an answer gets no release. */
  void expectSlots() {
    expectsSlots = true;
  }

  /** Releases a take that got no answer, in the background. Many such takes have no slots, so they leave half of the room to others. */
  void sendLost(JsonObject take, String hold) {
    if (expectsSlots && room.availablePermits() > MAX_REPEATED / 2) {
      JsonObject release = take.deepCopy();
      release.addProperty("action", "release");
      release.addProperty("hold", hold);
      startRepeating(release, UNKNOWN_HOLD);
    }
  }

  private void startRepeating(JsonObject release, Duration holdFor) {
    if (!room.tryAcquire()) {
      return;
    }
    try {
      background.execute(() -> repeat(release, holdFor));
    } catch (RejectedExecutionException _) { // the filter is destroyed
      room.release();
    }
  }

  /** Ends all repetitions. */
  void stop() {
    background.shutdownNow();
  }

  private void repeat(JsonObject release, Duration holdFor) {
    long began = nanoTime.getAsLong();
    try {
      for (Duration pause = FIRST_PAUSE; pause.plusNanos(nanoTime.getAsLong() - began).compareTo(holdFor) < 0; pause = after(pause)) {
        sleep.sleep(pause);
        if (trySend(release)) {
          return;
        }
      }
    } catch (InterruptedException _) {
      // The filter is destroyed.
    } finally {
      room.release();
    }
  }

  private static Duration after(Duration pause) {
    return pause.compareTo(LONGEST_PAUSE) < 0 ? pause.multipliedBy(2) : LONGEST_PAUSE;
  }

  /** Returns false if a further try may help. A degraded answer can come from a node that does not have the slots. */
  private boolean trySend(JsonObject release) {
    try {
      return weir.decide(release).filter(answer -> !new JsonPrimitive(true).equals(answer.get("degraded"))).isPresent();
    } catch (Weir.Rejection rejection) {
      Weir.LOG.log(System.Logger.Level.WARNING, "cannot release slots", rejection);
      return true;
    }
  }
}
