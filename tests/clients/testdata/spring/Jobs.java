package shop;

import jakarta.servlet.AsyncContext;
import jakarta.servlet.DispatcherType;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.context.request.async.DeferredResult;
import org.springframework.web.servlet.mvc.method.annotation.SseEmitter;
import org.springframework.web.servlet.mvc.method.annotation.StreamingResponseBody;

/** Handlers that hold a slot. Those below /job end in different ways, and those below /stream go on until the test ends them. */
@RestController
class Jobs {
  private interface Write {
    void run() throws IOException;
  }

  private record Stream(Write write, Runnable end) {}

  private final Map<String, Stream> streams = new ConcurrentHashMap<>();

  @RequestMapping({"/job/plain", "/paid"})
  String plain() {
    return "ok";
  }

  @RequestMapping("/job/redirect")
  void redirect(HttpServletResponse response) throws IOException {
    response.sendRedirect("/job/plain");
  }

  /** Goes on by mistake, as a check of access does that lacks its return. */
  @RequestMapping("/job/redirect-and-write")
  void redirectAndWrite(HttpServletResponse response) throws IOException {
    redirect(response);
    response.setStatus(200);
    response.getWriter().append("secret").flush();
  }

  @RequestMapping("/job/forward")
  void forward(HttpServletRequest request, HttpServletResponse response) throws Exception {
    request.getRequestDispatcher("/job/plain").forward(request, response);
  }

  @RequestMapping("/job/callable")
  Callable<String> callable() {
    return this::plain;
  }

  @RequestMapping("/job/deferred")
  DeferredResult<String> deferred() {
    var result = new DeferredResult<String>();
    Thread.startVirtualThread(() -> result.setResult("ok"));
    return result;
  }

  @RequestMapping("/job/streaming")
  StreamingResponseBody streaming() {
    return out -> out.write('a');
  }

  @RequestMapping("/job/events")
  SseEmitter events() throws IOException {
    var emitter = new SseEmitter();
    emitter.send("ok");
    Thread.startVirtualThread(emitter::complete);
    return emitter;
  }

  @RequestMapping("/job/complete")
  void complete(HttpServletRequest request, HttpServletResponse response) {
    AsyncContext context = request.startAsync();
    context.start(context::complete);
  }

  @RequestMapping("/job/complete-at-once")
  void completeAtOnce(HttpServletRequest request, HttpServletResponse response) {
    request.startAsync();
    request.getAsyncContext().complete();
  }

  @RequestMapping("/job/dispatch")
  void dispatch(HttpServletRequest request, HttpServletResponse response) {
    request.startAsync().dispatch("/job/plain");
  }

  @RequestMapping("/stream/events/{name}")
  SseEmitter eventStream(@PathVariable("name") String name) throws IOException {
    var emitter = new SseEmitter(0L);
    streams.put(name, new Stream(() -> emitter.send("more"), emitter::complete));
    emitter.send("first");
    return emitter;
  }

  /** Becomes asynchronous twice, so its first asynchronous dispatch is not its end. */
  @RequestMapping("/stream/writer/{name}")
  void writerStream(@PathVariable("name") String name, HttpServletRequest request, HttpServletResponse response) throws IOException {
    AsyncContext context = request.startAsync();
    context.setTimeout(0);
    if (request.getDispatcherType() == DispatcherType.REQUEST) {
      context.dispatch();
      return;
    }
    var writer = response.getWriter();
    streams.put(name, new Stream(() -> {
      if (writer.append("more").checkError()) {
        throw new IOException("the visitor has left");
      }
    }, context::complete));
    response.flushBuffer();
  }

  @RequestMapping("/stream/blocking/{name}")
  void blockingStream(@PathVariable("name") String name, HttpServletResponse response) throws IOException {
    var end = new CompletableFuture<Void>();
    var out = response.getOutputStream();
    streams.put(name, new Stream(() -> {
      out.write('a');
      out.flush();
    }, () -> end.complete(null)));
    response.flushBuffer();
    end.join();
  }

  @RequestMapping("/write/{name}")
  String write(@PathVariable("name") String name) {
    try {
      streams.get(name).write().run();
      return "written";
    } catch (IOException _) {
      return "failed";
    }
  }

  @RequestMapping("/end/{name}")
  String end(@PathVariable("name") String name) {
    streams.remove(name).end().run();
    return "ended";
  }
}
