package example;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Calls /v1/decide. */
final class Weir {
  static final System.Logger LOG = System.getLogger("weir");

  /** A 4xx. Other nodes would reject the call, too. */
  static final class Rejection extends RuntimeException {
    /** The field that is wrong, or "". */
    final String field;

    Rejection(int status, String body) {
      super("weir rejected the call with " + status + ": " + body);
      field = parse(body).map(problem -> problem.get("field")).map(name -> name.getAsString()).orElse("");
    }
  }

  private final HttpClient http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private final List<URI> nodes;
  private final String token;
  private final long timeoutMillis;
  private volatile int preferred; // the node that answered last
  private volatile long quietUntilMillis;

  Weir(List<URI> nodes, String token, long timeoutMillis) {
    this.nodes = nodes;
    this.token = token;
    this.timeoutMillis = timeoutMillis;
  }

  /** Returns the decision, or nothing if no node answers. It may ask several nodes, so it must not send a charge or refund. */
  Optional<JsonObject> decide(JsonObject request) {
    int first = preferred;
    IOException cause = null;
    for (int i = 0; i < nodes.size(); i++) {
      int index = (first + i) % nodes.size();
      try {
        JsonObject decision = ask(nodes.get(index), request);
        preferred = index;
        return Optional.of(decision);
      } catch (IOException e) {
        cause = e;
      }
    }
    warn("no weir node answers: " + cause);
    return Optional.empty();
  }

  /** Sends a refund to one node. A second try could give the units back twice. */
  void sendOnce(JsonObject refund) {
    try {
      ask(nodes.get(preferred), refund);
    } catch (IOException | Rejection e) {
      boolean isOlderNode = e instanceof Rejection rejection && rejection.field.equals("receipts");
      if (isOlderNode && refund.remove("receipts") != null) { // it has changed nothing
        sendOnce(refund);
        return;
      }
      warn("a refund has failed, so its request may stay counted: " + e);
    }
  }

  private void warn(String message) {
    long now = System.currentTimeMillis();
    if (now >= quietUntilMillis) {
      quietUntilMillis = now + 10_000;
      LOG.log(System.Logger.Level.WARNING, message);
    }
  }

  private JsonObject ask(URI node, JsonObject request) throws IOException {
    var call = HttpRequest.newBuilder(node.resolve("/v1/decide"))
        .header("Content-Type", "application/json")
        .POST(HttpRequest.BodyPublishers.ofString(request.toString()));
    if (token != null) {
      call.header("Authorization", "Bearer " + token);
    }
    var pending = http.sendAsync(call.build(), HttpResponse.BodyHandlers.ofString());
    try {
      var response = pending.get(timeoutMillis, TimeUnit.MILLISECONDS);
      int status = response.statusCode();
      if (status / 100 == 4 && status != 408) {
        throw new Rejection(status, response.body());
      }
      return parse(response.body()).filter(answer -> answer.has("allowed"))
          .orElseThrow(() -> new IOException(node + " answered with HTTP " + status));
    } catch (ExecutionException | TimeoutException e) {
      throw new IOException(node + ": " + e, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException(e);
    } finally {
      pending.cancel(true);
    }
  }

  private static Optional<JsonObject> parse(String body) {
    try {
      return Optional.of(JsonParser.parseString(body).getAsJsonObject());
    } catch (RuntimeException e) { // such as a proxy's error page
      return Optional.empty();
    }
  }
}
