package example;

import com.google.gson.JsonObject;
import java.net.URI;
import java.time.Duration;
import java.util.AbstractList;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

/** Repeats releases in virtual time. System properties have the URLs of the nodes. It prints a line for each argument. */
public final class Repetitions {
  private static final Duration HOLD = Duration.ofSeconds(16);

  static void main(String[] scenarios) throws Exception {
    for (String scenario : scenarios) {
      IO.println(switch (scenario) {
        case "many" -> many();
        case "stopped" -> stopped();
        case "exit" -> exit();
        default -> timesOfTries(scenario.split(" "));
      });
    }
  }

  /** Returns the second of each try. The tries meet these kinds of node in turn, and further ones meet the last. */
  private static String timesOfTries(String[] kinds) throws Exception {
    var nanos = new AtomicLong();
    var seconds = new ArrayList<Long>();
    var weir = weir(() -> {
      seconds.add(Duration.ofNanos(nanos.get()).toSeconds());
      return node(kinds[Math.min(seconds.size(), kinds.length) - 1]);
    });
    var releases = new Releases(weir, nanos::get, pause -> nanos.addAndGet(pause.toNanos()));
    releases.send(new JsonObject(), HOLD);
    awaitEnd(releases);
    return seconds.toString();
  }

  /** Returns how many of 1,001 releases are repeated, and whether there is room for another once they have ended. */
  private static String many() throws Exception {
    var repeated = new AtomicInteger();
    var mayEnd = new Semaphore(0);
    var releases = new Releases(new Weir(List.of(), null, 0, () -> 0), () -> 0, _ -> {
      repeated.incrementAndGet();
      mayEnd.acquire();
      throw new InterruptedException();
    });
    for (int i = 0; i < 1001; i++) {
      releases.send(new JsonObject(), HOLD);
    }
    mayEnd.release(1001);
    awaitEnd(releases);
    return repeated + " repeated, room for " + ((Semaphore) field(releases, "room")).availablePermits();
  }

  /** Returns the number of tries for a release before the stop, and for one after it. */
  private static String stopped() throws Exception {
    var tries = new AtomicInteger();
    var releases = new Releases(weir(() -> {
      tries.incrementAndGet();
      return node("degraded");
    }), () -> 0, _ -> Thread.sleep(Duration.ofDays(1)));
    releases.send(new JsonObject(), HOLD);
    releases.stop();
    releases.send(new JsonObject(), HOLD);
    awaitEnd(releases);
    return tries + " tries";
  }

  /** Leaves a repetition behind, which the JVM must not wait for. */
  private static String exit() {
    new Releases(weir(() -> node("degraded")), System::nanoTime, Thread::sleep).send(new JsonObject(), Duration.ofDays(1));
    return "exits";
  }

  /** Returns a client with one node, whose URL may change from try to try. */
  private static Weir weir(Supplier<URI> node) {
    return new Weir(new AbstractList<>() {
      @Override
      public URI get(int index) {
        return node.get();
      }

      @Override
      public int size() {
        return 1;
      }
    }, null, 60_000, System::nanoTime);
  }

  private static URI node(String kind) {
    return URI.create(System.getProperty(kind));
  }

  private static void awaitEnd(Releases releases) throws ReflectiveOperationException {
    ((ExecutorService) field(releases, "background")).close();
  }

  private static Object field(Releases releases, String name) throws ReflectiveOperationException {
    var field = Releases.class.getDeclaredField(name);
    field.setAccessible(true);
    return field.get(releases);
  }
}
