package example;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import jakarta.servlet.DispatcherType;
import jakarta.servlet.http.HttpServletRequest;
import java.lang.reflect.Proxy;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.logging.Logger;

/**
 * Sends each case of clients/forwarded.json twice through a new filter. The arguments are that file and a node.
 * It prints the cases with a wrong number of warnings, and then the number of cases.
 */
public final class Forwarded {
  public static void main(String[] args) throws Exception {
    var warnings = new AtomicInteger();
    Logger log = Logger.getLogger("weir");
    log.setFilter(line -> {
      warnings.addAndGet(line.getMessage().contains("; this matters only if a limit counts by address; if a proxy is in front") ? 1 : 0);
      return false;
    });
    var cases = JsonParser.parseString(Files.readString(Path.of(args[0]))).getAsJsonObject().getAsJsonArray("cases");
    for (JsonElement element : cases) {
      JsonObject c = element.getAsJsonObject();
      var filter = new WeirFilter(List.of(URI.create(args[1])), null, 60_000, true);
      warnings.set(0);
      for (int i = 0; i < 2; i++) {
        filter.doFilter(requestOf(c), null, (request, response) -> {});
        if (warnings.get() != (c.get("warns").getAsBoolean() ? 1 : 0)) {
          System.out.println(c.get("name") + ": " + warnings + " warnings");
        }
      }
      filter.destroy();
    }
    System.out.println(cases.size() + " cases");
    log.setFilter(null); // also keeps the logger from being collected
  }

  private static HttpServletRequest requestOf(JsonObject c) {
    String account = c.get("account").getAsString();
    Class<?>[] types = {HttpServletRequest.class};
    return (HttpServletRequest) Proxy.newProxyInstance(Forwarded.class.getClassLoader(), types, (proxy, method, args) ->
        switch (method.getName()) {
          case "getDispatcherType" -> DispatcherType.REQUEST;
          case "getMethod" -> "GET";
          case "getRequestURI" -> "/";
          case "getRemoteAddr" -> c.get("ip").getAsString();
          case "getRemoteUser" -> account.isEmpty() ? null : account;
          case "getHeader" -> headers(c, args[0]).stream().findFirst().orElse(null);
          case "getHeaders" -> Collections.enumeration(headers(c, args[0]));
          default -> null;
        });
  }

  private static List<String> headers(JsonObject c, Object name) {
    return c.getAsJsonArray("headers").asList().stream().map(JsonElement::getAsJsonArray)
        .filter(header -> header.get(0).getAsString().equals(name)).map(header -> header.get(1).getAsString()).toList();
  }
}
