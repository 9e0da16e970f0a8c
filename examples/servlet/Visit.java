package example;

import com.google.gson.JsonObject;
import jakarta.servlet.AsyncContext;
import jakarta.servlet.AsyncEvent;
import jakarta.servlet.AsyncListener;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletResponse;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletRequestWrapper;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntSupplier;

/** A request with slots or refundable units. It renews slots while the handler runs, and gives both back before the response ends. */
final class Visit implements AsyncListener {
  private final Refund refund;
  private final Weir weir;
  private final Releases releases;
  private final JsonObject take;
  private final JsonObject decision;
  private final AtomicBoolean isAsync = new AtomicBoolean();
  private final AtomicBoolean isEnded = new AtomicBoolean();
  private final AtomicBoolean hasStatus = new AtomicBoolean();
  private volatile boolean isDispatching; // a thread of the container runs the handler
  private volatile boolean goesOn; // the latest dispatch has started asynchronous work, which has not completed
  private volatile Future<?> renewal;
  private volatile Outcome outcome;

  Visit(Weir weir, Releases releases, JsonObject take, JsonObject decision, Refund refund) {
    this.weir = weir;
    this.releases = releases;
    this.take = take;
    this.decision = decision;
    this.refund = refund;
  }

  void run(HttpServletRequest request, HttpServletResponse response, FilterChain chain, ScheduledExecutorService timer)
      throws IOException, ServletException {
    var upload = new Upload(request);
    var open = new OpenResponse(response, request.getMethod(), status -> addHeaders(response, status));
    outcome = new Outcome(upload, open);
    if (decision.has("hold")) {
      long interval = Math.max(1, holdFor().toMillis() / 3);
      renewal = timer.scheduleAtFixedRate(this::renew, interval, interval, TimeUnit.MILLISECONDS);
    }
    dispatch(watch(upload, open), open, chain);
  }

  /**
   * Runs the first dispatch of the request, or an asynchronous one. Unless the handler goes on asynchronously, the visit ends with it,
   * because the container may end the response, or send its error page, before it tells a listener.
   */
  void dispatch(HttpServletRequest request, HttpServletResponse response, FilterChain chain) throws IOException, ServletException {
    if (isDispatching) { // the filter is registered twice
      chain.doFilter(request, response);
      return;
    }
    isDispatching = true;
    goesOn = false;
    IntSupplier status = () -> Outcome.ABORTED;
    try {
      chain.doFilter(request, response);
      status = outcome::afterReturn;
    } catch (IOException | ServletException | RuntimeException e) {
      status = () -> outcome.afterException(e);
      throw e;
    } finally {
      isDispatching = false;
      if (!goesOn) {
        end(status.getAsInt()); // not read earlier, because another thread may set it just before it completes
      }
    }
  }

  /** A handler that completes during a dispatch may still work, and the container waits for its return. So does the visit. */
  private void beforeComplete() {
    goesOn = false;
    if (!isDispatching && !isEnded.get()) {
      end(outcome.afterReturn());
    }
  }

  /** Returns a request that notices when its handler becomes asynchronous, and when it completes. */
  private HttpServletRequest watch(HttpServletRequest request, OpenResponse open) {
    Runnable beforeComplete = this::beforeComplete;
    return new HttpServletRequestWrapper(request) {
      @Override
      public AsyncContext startAsync() {
        return startAsync(this, open); // by default the handler would get the unwrapped response
      }

      @Override
      public AsyncContext startAsync(ServletRequest asyncRequest, ServletResponse asyncResponse) {
        AsyncContext context = super.startAsync(asyncRequest, asyncResponse);
        if (!isAsync.getAndSet(true)) {
          goesOn = true;
          context.addListener(Visit.this);
        }
        return new WatchedContext(context, beforeComplete);
      }

      @Override
      public AsyncContext getAsyncContext() {
        return new WatchedContext(super.getAsyncContext(), beforeComplete);
      }
    };
  }

  @Override
  public void onStartAsync(AsyncEvent event) {
    goesOn = true;
    event.getAsyncContext().addListener(this); // each new cycle drops the listeners
  }

  @Override
  public void onComplete(AsyncEvent event) {
    end(outcome.afterReturn());
  }

  @Override
  public void onTimeout(AsyncEvent event) {
    end(outcome.afterTimeout()); // the container sends its error page before onComplete
  }

  @Override
  public void onError(AsyncEvent event) {
    end(outcome.afterAsyncError(event.getThrowable()));
  }

  /** Adds weir's headers once the status is known, because a filter cannot remove a header. The handler's own ones stay. */
  private void addHeaders(HttpServletResponse response, int status) {
    if (hasStatus.getAndSet(true) || refund.refundsDenial(status)) {
      return;
    }
    decision.getAsJsonObject("headers").asMap().forEach((name, value) -> {
      if (!response.containsHeader(name)) {
        response.setHeader(name, value.getAsString());
      }
    });
  }

  private void end(int status) {
    if (isEnded.getAndSet(true)) {
      return;
    }
    addHeaders(outcome.response(), status);
    refund.settle(status);
    if (renewal != null) {
      renewal.cancel(false);
      releases.send(withHold("release"), holdFor());
    }
    outcome.response().sendPostponedRedirect();
  }

  /**
   * Jetty tells no listener about a failed write, so an asynchronous request whose visitor has left may never end. Its slots must expire.
   * A release would be too early: the handler may still work, and visitors could exceed the limit by leaving.
   */
  private void renew() {
    if (outcome.response().isBroken() && !isDispatching) {
      renewal.cancel(false);
      return;
    }
    try {
      weir.decide(withHold("renew"));
    } catch (Weir.Rejection rejection) {
      Weir.LOG.log(System.Logger.Level.WARNING, "cannot renew slots", rejection);
    }
  }

  /** Returns the take with another action, for the slots that it has got. */
  private JsonObject withHold(String action) {
    JsonObject request = take.deepCopy();
    request.addProperty("action", action);
    request.add("hold", decision.get("hold"));
    return request;
  }

  private Duration holdFor() {
    return Duration.ofMillis(Math.round(decision.get("hold_for").getAsDouble() * 1000));
  }
}
