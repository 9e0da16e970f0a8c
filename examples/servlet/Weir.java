package example;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Calls /v1/decide. It may send a call to several nodes, so it must not be used for a charge or refund. */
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

  Weir(List<URI> nodes, String token, long timeoutMillis) {
    this.nodes = nodes;
    this.token = token;
    this.timeoutMillis = timeoutMillis;
  }

  /** Returns the decision, or nothing if no node answers. */
  Optional<JsonObject> decide(JsonObject request) {
    int first = preferred;
    for (int i = 0; i < nodes.size(); i++) {
      int index = (first + i) % nodes.size();
      Optional<JsonObject> decision = ask(nodes.get(index), request);
      if (decision.isPresent()) {
        preferred = index;
        return decision;
      }
    }
    LOG.log(System.Logger.Level.WARNING, "no weir node answers");
    return Optional.empty();
  }

  private Optional<JsonObject> ask(URI node, JsonObject request) {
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
      return parse(response.body()).filter(answer -> answer.has("allowed"));
    } catch (ExecutionException | TimeoutException e) {
      return Optional.empty();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return Optional.empty();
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
