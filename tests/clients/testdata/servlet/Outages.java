package example;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.net.URI;
import java.util.AbstractList;
import java.util.List;
import java.util.concurrent.Phaser;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;

/**
 * Runs the example's client in virtual time. Each argument is a scenario, whose steps are separated by "; ".
 * It prints a line for each scenario, with the number of nodes that each step has called.
 */
public final class Outages extends AbstractList<URI> {
  private final AtomicLong nanos = new AtomicLong(Long.MAX_VALUE - 1000); // System.nanoTime may overflow
  private final AtomicInteger calls = new AtomicInteger();
  private final Weir weir = new Weir(this, null, 0, nanos::incrementAndGet);
  private List<URI> nodes;
  private Phaser together = new Phaser(1);

  public static void main(String[] scenarios) throws Exception {
    for (String scenario : scenarios) {
      var outages = new Outages();
      var line = new StringBuilder();
      for (String step : scenario.split("; ")) {
        line.append(outages.run(step.split(" ")));
      }
      System.out.println(line.toString().strip());
    }
  }

  private String run(String[] words) throws Exception {
    switch (words[0]) {
      case "nodes" -> setNodes(Stream.of(words).skip(1).toList());
      case "sleep" -> nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(Long.parseLong(words[1])));
      default -> {
        call(words[0], Integer.parseInt(words[1]));
        return " " + calls.getAndSet(0);
      }
    }
    return "";
  }

  /** The timeout is short only beside a hung node, so that an answer is never late. System properties have the URLs. */
  private void setNodes(List<String> kinds) throws ReflectiveOperationException {
    nodes = kinds.stream().map(System::getProperty).map(URI::create).toList();
    var timeout = Weir.class.getDeclaredField("timeoutMillis");
    timeout.setAccessible(true);
    timeout.set(weir, kinds.contains("hung") ? 20 : 60_000);
  }

  private void call(String action, int times) throws InterruptedException {
    if (action.equals("together")) {
      takeTogether(times);
      return;
    }
    for (int i = 0; i < times; i++) {
      switch (action) {
        case "take" -> take();
        case "release" -> weir.decide(new JsonObject());
        case "refund" -> weir.sendOnce(JsonParser.parseString("{\"receipts\": []}").getAsJsonObject());
        default -> throw new IllegalArgumentException(action);
      }
    }
  }

  private void take() {
    try {
      weir.take(new JsonObject(), _ -> {});
    } catch (Weir.Rejection expected) {
      // the filter's own tests cover it
    }
  }

  /** No take calls a node until each has begun. */
  private void takeTogether(int times) throws InterruptedException {
    together = new Phaser(times);
    List<Thread> threads = Stream.generate(() -> new Thread(() -> {
      take();
      together.arriveAndDeregister();
    })).limit(times).toList();
    threads.forEach(Thread::start);
    for (Thread thread : threads) {
      thread.join();
    }
    together = new Phaser(1);
  }

  @Override
  public URI get(int index) {
    calls.incrementAndGet();
    together.arriveAndAwaitAdvance();
    return nodes.get(index);
  }

  @Override
  public int size() {
    return nodes.size();
  }
}
