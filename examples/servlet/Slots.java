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
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/** The slots of one request. They are renewed until its handler has ended, and released before its response ends. */
final class Slots implements AsyncListener {
  private final Weir weir;
  private final JsonObject take;
  private final JsonObject decision;
  private final AtomicBoolean isAsync = new AtomicBoolean();
  private final AtomicBoolean isReleased = new AtomicBoolean();
  private volatile Future<?> renewal;

  Slots(Weir weir, JsonObject take, JsonObject decision) {
    this.weir = weir;
    this.take = take;
    this.decision = decision;
  }

  void run(HttpServletRequest request, HttpServletResponse response, FilterChain chain, ScheduledExecutorService timer)
      throws IOException, ServletException {
    long interval = Math.max(1, (long) (decision.get("hold_for").getAsDouble() * 1000 / 3));
    renewal = timer.scheduleAtFixedRate(() -> send("renew"), interval, interval, TimeUnit.MILLISECONDS);
    var open = new OpenResponse(response, request.getMethod());
    try {
      chain.doFilter(watch(request, open), open);
    } finally {
      if (!isAsync.get()) { // an asynchronous handler has only begun
        release();
      }
    }
  }

  /** Returns a request that notices when its handler becomes asynchronous. */
  private HttpServletRequest watch(HttpServletRequest request, OpenResponse open) {
    return new HttpServletRequestWrapper(request) {
      @Override
      public AsyncContext startAsync() {
        return startAsync(this, open); // by default the handler would get the unwrapped response
      }

      @Override
      public AsyncContext startAsync(ServletRequest asyncRequest, ServletResponse asyncResponse) {
        AsyncContext context = super.startAsync(asyncRequest, asyncResponse);
        if (!isAsync.getAndSet(true)) {
          context.addListener(Slots.this);
        }
        return context;
      }
    };
  }

  @Override
  public void onStartAsync(AsyncEvent event) {
    event.getAsyncContext().addListener(this); // each new cycle drops the listeners
  }

  @Override
  public void onComplete(AsyncEvent event) {
    release();
  }

  @Override
  public void onTimeout(AsyncEvent event) {
    release(); // the container sends its error page before onComplete
  }

  @Override
  public void onError(AsyncEvent event) {
    release();
  }

  private void release() {
    if (!isReleased.getAndSet(true)) {
      renewal.cancel(false);
      send("release");
    }
  }

  /** Repeats the take with its hold. If that fails, the slots expire by themselves. */
  private void send(String action) {
    JsonObject request = take.deepCopy();
    request.addProperty("action", action);
    request.add("hold", decision.get("hold"));
    try {
      weir.decide(request);
    } catch (Weir.Rejection rejection) {
      Weir.LOG.log(System.Logger.Level.WARNING, "cannot " + action + " slots", rejection);
    }
  }
}
