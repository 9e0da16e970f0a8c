package example;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import jakarta.servlet.http.HttpServletRequest;
import java.util.Locale;

/** Gives the units of one take back to the buckets whose refund_on lists the status of its response. */
record Refund(Weir weir, JsonObject take, JsonObject decision, long takenAtNanos, boolean isGrpc, boolean hasDeadline) {
  static Refund of(Weir weir, JsonObject take, JsonObject decision, HttpServletRequest request) {
    String type = String.valueOf(request.getContentType()).toLowerCase(Locale.ROOT);
    boolean isGrpc = type.startsWith("application/grpc") || type.startsWith("application/connect+");
    boolean hasDeadline = request.getHeader("Grpc-Timeout") != null || request.getHeader("Connect-Timeout-Ms") != null;
    return new Refund(weir, take, decision, System.nanoTime(), isGrpc, hasDeadline);
  }

  void settle(int status) {
    if (!decision.has("refundable")) {
      return;
    }
    boolean isDenial = status == 401 || status == 403 || status == 404; // a stranger must not spend a customer's quota
    if (hasDeadline && !isDenial) { // the visitor has chosen it, and could cause a failure to get work for nothing
      return;
    }
    if (isGrpc && status == 200) { // gRPC, gRPC-Web and Connect's streams also fail with this status
      return;
    }
    var undo = new JsonArray();
    var receipts = new JsonArray();
    for (JsonElement element : decision.getAsJsonArray("refundable")) {
      JsonObject bucket = element.getAsJsonObject();
      if (lists(bucket, status) && !hasDrained(bucket)) {
        undo.add(bucket.get("bucket"));
        receipts.add(bucket.get("receipt"));
      }
    }
    if (undo.isEmpty()) {
      return;
    }
    JsonObject refund = take.deepCopy();
    refund.addProperty("action", "refund");
    refund.add("undo", undo);
    refund.add("receipts", receipts);
    if (decision.has("reserved_at")) {
      refund.add("reserved_at", decision.get("reserved_at"));
    }
    weir.sendOnce(refund);
  }

  /** Reports whether the status is a 4xx that refunds a bucket. The visitor may be a stranger, who must not see weir's headers. */
  boolean refundsDenial(int status) {
    if (status / 100 != 4 || !decision.has("refundable")) {
      return false;
    }
    return decision.getAsJsonArray("refundable").asList().stream().anyMatch(bucket -> lists(bucket.getAsJsonObject(), status));
  }

  private static boolean lists(JsonObject bucket, int status) {
    JsonArray statuses = bucket.getAsJsonArray("statuses");
    return statuses.contains(new JsonPrimitive(String.valueOf(status))) || statuses.contains(new JsonPrimitive(status / 100 + "xx"));
  }

  private boolean hasDrained(JsonObject bucket) {
    return bucket.has("within") && System.nanoTime() - takenAtNanos >= bucket.get("within").getAsDouble() * 1e9;
  }
}
