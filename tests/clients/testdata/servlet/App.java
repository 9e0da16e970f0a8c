import example.WeirFilter;
import jakarta.servlet.AsyncContext;
import jakarta.servlet.DispatcherType;
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.net.URI;
import java.util.EnumSet;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Stream;
import org.apache.catalina.startup.Tomcat;
import org.apache.catalina.valves.RemoteIpValve;

/** Runs the filter of examples/servlet in Tomcat. The arguments are a directory, a token and the nodes. */
public class App extends HttpServlet {
  private final Queue<AsyncContext> parked = new ConcurrentLinkedQueue<>();

  public static void main(String[] args) throws Exception {
    var nodes = Stream.of(args).skip(2).map(URI::create).toList();
    var tomcat = new Tomcat();
    tomcat.setBaseDir(args[0]);
    tomcat.setPort(0);
    tomcat.getConnector().setProperty("address", "127.0.0.1");
    org.apache.tomcat.util.modeler.Registry.disableRegistry();
    tomcat.getHost().getPipeline().addValve(new RemoteIpValve());
    tomcat.addContext("", null).addServletContainerInitializer((classes, context) -> {
      var servlet = context.addServlet("app", new App());
      servlet.setAsyncSupported(true);
      servlet.addMapping("/*");
      var filter = context.addFilter("weir", new WeirFilter(nodes, args[1], 60_000, false));
      filter.setAsyncSupported(true);
      filter.addMappingForUrlPatterns(EnumSet.allOf(DispatcherType.class), true, "/*");
    }, null);
    tomcat.start();
    System.out.println(tomcat.getConnector().getLocalPort());
    tomcat.getServer().await();
  }

  @Override
  protected void service(HttpServletRequest request, HttpServletResponse response) throws IOException {
    switch (request.getPathInfo()) {
      case "/parked" -> {
        AsyncContext context = request.startAsync();
        context.setTimeout(0);
        parked.add(context);
        response.flushBuffer();
      }
      case "/finish" -> {
        while (!parked.isEmpty()) {
          parked.remove().complete();
        }
      }
      case "/one/length" -> {
        response.setContentLength(2);
        response.getOutputStream().print("ok");
        response.flushBuffer();
      }
      case "/one/close" -> response.getWriter().append("ok").close();
      case "/one/empty" -> {
        response.setStatus(204);
        response.flushBuffer();
      }
      case "/one/redirect" -> response.sendRedirect("/one/plain");
      case "/one/denied" -> response.sendError(401);
      case "/one/forbidden" -> {
        response.setStatus(403);
        response.getWriter().append("no").flush();
      }
      case "/one/missing" -> response.setStatus(404);
      case "/one/long" -> response.getWriter().print("x".repeat(100_000));
      case "/one/broken" -> throw new IllegalStateException("broken on purpose");
      case "/one/interrupted" -> {
        Thread.currentThread().interrupt();
        throw new IllegalStateException("interrupted on purpose");
      }
      case "/one/async" -> {
        AsyncContext context = request.startAsync();
        context.start(() -> {
          try (var out = context.getResponse().getOutputStream()) {
            out.print("ok");
          } catch (IOException e) {
            e.printStackTrace();
          }
          context.complete();
        });
      }
      case "/one/dispatch" -> request.startAsync().dispatch("/one/async");
      case "/one/timeout" -> request.startAsync().setTimeout(1);
      default -> response.getWriter().print("ok");
    }
  }
}
