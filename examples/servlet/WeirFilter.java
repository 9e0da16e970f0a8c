package example;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import jakarta.servlet.DispatcherType;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpFilter;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.net.URI;
import java.util.List;
import java.util.concurrent.ScheduledThreadPoolExecutor;

/**
 * Limits every request by the policy's route for its method and path. Register it with async support, for REQUEST and ASYNC.
 * It follows the rules for filters in docs/asking.md. It does not batch calls, delay requests, or act on effects.
 *
 * <p>Outages: After three requests in a row have timed out, the filter asks weir about only one request every five seconds, until a
 * node answers. Refunds and releases still wait for an answer. A release that fails is repeated in the background.
 *
 * <p>Refunds: An exception that reaches the filter counts as a 500, also if your database or another server is down. Spring Security's
 * AuthenticationException counts as a 401, and its AccessDeniedException as a 403. Nothing is refunded for the container's exception about
 * a malformed query or form, or for a 5xx if the visitor has cut its upload off.
 * The filter does not measure a Grpc-Timeout or Connect-Timeout-Ms, but treats that deadline as expired.
 *
 * <p>Slots: If a request holds a slot or may be refunded, the filter removes the handler's Content-Length, so that the response cannot
 * end before weir has answered. For the same reason, AsyncContext.complete waits for weir.
 * An asynchronous request gives up its slot when it times out, so stop its work then. After a failed write, it keeps its slot at most
 * until the slot expires.
 */
public final class WeirFilter extends HttpFilter {
  private static final int MAX_LANGUAGE_CHARS = 256;

  private final Weir weir;
  private final Releases releases;
  private final Accounts accounts = new Accounts();
  private final Proxies proxies = new Proxies();
  private final boolean failOpen;
  private final String askedAttribute; // set once these nodes have been asked about a request: to its Visit, if it has one
  private final ScheduledThreadPoolExecutor renewals = new ScheduledThreadPoolExecutor(4);

  /**
   * @param nodes the nodes' URLs; to ask in a namespace, end each with its prefix, such as /ns/shop
   * @param token a token of role decide, or null if the nodes have no --tokens-file
   * @param timeoutMillis how long to wait for each node
   * @param failOpen whether requests pass while no node answers; otherwise they get a 503
   */
  public WeirFilter(List<URI> nodes, String token, long timeoutMillis, boolean failOpen) {
    this.weir = new Weir(List.copyOf(nodes), token, timeoutMillis, System::nanoTime);
    this.releases = new Releases(weir, System::nanoTime, Thread::sleep);
    this.failOpen = failOpen;
    this.askedAttribute = WeirFilter.class.getName() + nodes;
    renewals.setRemoveOnCancelPolicy(true);
  }

  @Override
  protected void doFilter(HttpServletRequest request, HttpServletResponse response, FilterChain chain)
      throws IOException, ServletException {
    if (request.getDispatcherType() == DispatcherType.ASYNC && request.getAttribute(askedAttribute) instanceof Visit visit) {
      visit.dispatch(request, response, chain);
      return;
    }
    if (request.getDispatcherType() != DispatcherType.REQUEST) { // it was counted when it arrived
      chain.doFilter(request, response);
      return;
    }
    if (request.getAttribute(askedAttribute) != null) { // the filter is registered twice, as a bean in Spring's security chain is
      chain.doFilter(request, response);
      return;
    }
    request.setAttribute(askedAttribute, true);

    JsonObject take = describe(request);
    proxies.check(request, take.getAsJsonObject("caller"));
    JsonObject decision;
    try {
      decision = weir.take(take, hold -> releases.sendLost(take, hold)).orElse(null);
    } catch (Weir.Rejection rejection) {
      if (!List.of("path", "method").contains(rejection.field)) {
        throw rejection; // a mistake in the policy, the token or this filter
      }
      forbidCaching(response);
      response.setStatus(HttpServletResponse.SC_BAD_REQUEST);
      return;
    }
    if (decision == null) {
      fallBack(request, response, chain);
      return;
    }

    if (decision.has("hold")) {
      releases.expectSlots();
    }
    boolean allowed = decision.get("allowed").getAsBoolean();
    if (!allowed) {
      forbidCaching(response); // first, because the policy may set that header
      setHeaders(response, decision);
      refuse(response, decision);
    } else if (decision.has("hold") || decision.has("refundable")) {
      var visit = new Visit(weir, releases, take, decision, Refund.of(weir, take, decision, request));
      request.setAttribute(askedAttribute, visit);
      visit.run(request, response, chain, renewals);
    } else {
      setHeaders(response, decision);
      chain.doFilter(request, response);
    }
  }

  @Override
  public void destroy() {
    renewals.shutdownNow();
    releases.stop();
  }

  /** Returns the request for weir. Add your flags, params and costs here. */
  private JsonObject describe(HttpServletRequest request) {
    var caller = new JsonObject();
    caller.addProperty("ip", request.getRemoteAddr());
    String account = accounts.of(request);
    if (account != null) {
      caller.addProperty("account", account);
    }
    var take = new JsonObject();
    take.addProperty("method", request.getMethod());
    take.addProperty("path", request.getRequestURI()); // not decoded, and with the context path
    take.add("caller", caller);
    String language = request.getHeader("Accept-Language");
    if (language != null) {
      take.addProperty("accept_language", language.substring(0, Math.min(language.length(), MAX_LANGUAGE_CHARS)));
    }
    if (account == null && isPreflight(request)) {
      take.addProperty("preflight", true);
    }
    return take;
  }

  /**
   * Reports whether a browser could have sent the request as a CORS preflight, which skips reported quotas. A browser sends no body
   * or credentials, with which a handler that ignores the method would do its work.
   */
  private static boolean isPreflight(HttpServletRequest request) {
    if (!request.getMethod().equals("OPTIONS")) {
      return false;
    }
    boolean asksForAccess = request.getHeader("Origin") != null && request.getHeader("Access-Control-Request-Method") != null;
    boolean hasBody = request.getContentLengthLong() > 0 || request.getHeader("Transfer-Encoding") != null;
    boolean hasCredentials = request.getHeader("Authorization") != null || request.getHeader("Cookie") != null;
    return asksForAccess && !hasBody && !hasCredentials;
  }

  private void fallBack(HttpServletRequest request, HttpServletResponse response, FilterChain chain)
      throws IOException, ServletException {
    if (failOpen) {
      chain.doFilter(request, response);
      return;
    }
    forbidCaching(response);
    response.setHeader("Retry-After", "1");
    response.setStatus(HttpServletResponse.SC_SERVICE_UNAVAILABLE); // Spring Security would answer sendError with a 401 or 302
  }

  private static void setHeaders(HttpServletResponse response, JsonObject decision) {
    decision.getAsJsonObject("headers").asMap().forEach((name, value) -> response.setHeader(name, value.getAsString()));
  }

  /** Keeps a cache from sending one visitor's refusal to others. */
  private static void forbidCaching(HttpServletResponse response) {
    response.setHeader("Cache-Control", "no-store");
  }

  private static void refuse(HttpServletResponse response, JsonObject decision) throws IOException {
    response.setStatus(decision.get("status").getAsInt());
    if (response.getContentType() == null) {
      response.setContentType("application/json");
    }
    JsonElement body = decision.get("body");
    boolean isText = body.isJsonPrimitive() && !response.getContentType().contains("json");
    response.getOutputStream().write((isText ? body.getAsString() : body.toString()).getBytes(UTF_8));
  }
}
