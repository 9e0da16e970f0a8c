package example;

import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import jakarta.servlet.http.HttpServletRequest;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;

/** Notices a request that counts by the address of a proxy, which all its visitors share. */
final class Proxies {
  /** Tomcat's RemoteIpValve sets this if it trusts the sender. It removes the visitor's address from the header. */
  private static final String TRUSTED = "org.apache.tomcat.request.forwarded";

  /** Bounds the CPU time that a visitor's forwarding headers can cost. Longer ones cause no warning. */
  private static final int MAX_FORWARDED_BYTES = 512;

  private final AtomicBoolean hasWarned = new AtomicBoolean();

  /** Logs one warning, at the first such request. The caller is the one that weir is asked about. */
  void check(HttpServletRequest request, JsonObject caller) {
    if (caller.has("account") || hasWarned.get() || !isFromProxy(request, caller)) {
      return;
    }
    if (!hasWarned.getAndSet(true)) {
      Weir.LOG.log(System.Logger.Level.WARNING, "a forwarded request counts by a private address, so all visitors may share one count; "
          + "this matters only if a limit counts by address; "
          + "if a proxy is in front, let it append to X-Forwarded-For, and set server.forward-headers-strategy=native in Spring Boot, "
          + "or add Tomcat's RemoteIpValve; see docs/addresses.md, and for Jetty, where appending is unsafe, docs/frameworks/java.md");
    }
  }

  private static boolean isFromProxy(HttpServletRequest request, JsonObject caller) {
    int size = length(request, "X-Forwarded-For") + length(request, "X-Real-IP") + length(request, "Forwarded");
    if (size == 0 || size > MAX_FORWARDED_BYTES) {
      return false;
    }
    InetAddress ip = caller.get("ip") instanceof JsonPrimitive address ? parse(address.getAsString()) : null;
    if (ip == null || !isNearby(ip)) {
      return false;
    }
    if (request.getAttribute(TRUSTED) != null && !ip.isLoopbackAddress()) { // with a loopback address, the valve has found no visitor
      return false;
    }
    List<String> senders = new ArrayList<>();
    entries(request, "X-Forwarded-For").forEach(senders::add);
    entries(request, "X-Real-IP").forEach(senders::add);
    entries(request, "Forwarded").filter(pair -> pair.startsWith("for=")).forEach(pair -> senders.add(pair.substring("for=".length())));
    return !senders.isEmpty() && senders.stream().map(Proxies::parse).noneMatch(sender -> ip.equals(sender) || isOfProbe(sender));
  }

  private static int length(HttpServletRequest request, String header) {
    if (request.getHeader(header) == null) {
      return 0;
    }
    return Collections.list(request.getHeaders(header)).stream().mapToInt(String::length).sum();
  }

  private static Stream<String> entries(HttpServletRequest request, String header) {
    String all = String.join(",", Collections.list(request.getHeaders(header))).toLowerCase(Locale.ROOT);
    return Stream.of(all.split("[,;\\s]+")).filter(entry -> !entry.isEmpty());
  }

  /** Includes fc00::/7, and 100.64.0.0/10, which some clouds give to pods and load balancers. */
  private static boolean isNearby(InetAddress ip) {
    if (ip.isLoopbackAddress() || ip.isLinkLocalAddress()) {
      return true;
    }
    byte[] bytes = ip.getAddress();
    if (bytes.length == 16) {
      return (bytes[0] & 0xfe) == 0xfc;
    }
    boolean isShared = bytes[0] == 100 && (bytes[1] & 0xc0) == 64;
    return isShared || ip.isSiteLocalAddress();
  }

  /** weir probe forges addresses of 198.18.0.0/15 and 192.88.99.0/24. */
  private static boolean isOfProbe(InetAddress ip) {
    return ip != null && ip.getHostAddress().matches("(198\\.1[89]|192\\.88\\.99)\\..*");
  }

  /** Returns an address without quotes, brackets, a port, a zone and ::ffff:, or null for any other text. */
  private static InetAddress parse(String text) {
    String host = text.replace("\"", "");
    if (host.startsWith("[")) {
      host = host.substring(1).split("]", -1)[0];
    } else if (host.indexOf(':') == host.lastIndexOf(':')) {
      host = "::ffff:" + host.split(":", -1)[0];
    }
    try {
      return Inet6Address.ofLiteral(host.split("%", -1)[0]); // InetAddress.ofLiteral would also accept 10.1
    } catch (IllegalArgumentException _) {
      return null;
    }
  }
}
