package example;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;

/** Gives the units of one take back to the buckets whose refund_on lists the status of its response. */
record Refund(Weir weir, JsonObject take, JsonObject decision, long takenAtNanos) {
  void settle(int status) {
    if (!decision.has("refundable")) {
      return;
    }
    var undo = new JsonArray();
    var receipts = new JsonArray();
    for (JsonElement element : decision.getAsJsonArray("refundable")) {
      JsonObject bucket = element.getAsJsonObject();
      if (lists(bucket, status) && !hasDrained(bucket)) {
        undo.add(bucket.get("bucket"));
        if (bucket.has("receipt")) {
          receipts.add(bucket.get("receipt"));
        }
      }
    }
    if (undo.isEmpty()) {
      return;
    }
    JsonObject refund = take.deepCopy();
    refund.addProperty("action", "refund");
    refund.add("undo", undo);
    if (receipts.size() == undo.size()) {
      refund.add("receipts", receipts);
    }
    if (decision.has("reserved_at")) {
      refund.add("reserved_at", decision.get("reserved_at"));
    }
    weir.sendOnce(refund);
  }

  private static boolean lists(JsonObject bucket, int status) {
    JsonArray statuses = bucket.getAsJsonArray("statuses");
    return statuses.contains(new JsonPrimitive(String.valueOf(status))) || statuses.contains(new JsonPrimitive(status / 100 + "xx"));
  }

  private boolean hasDrained(JsonObject bucket) {
    return bucket.has("within") && System.nanoTime() - takenAtNanos >= bucket.get("within").getAsDouble() * 1e9;
  }
}
