import example.WeirFilter;
import jakarta.servlet.DispatcherType;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletContextEvent;
import jakarta.servlet.ServletContextListener;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpFilter;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletRequestWrapper;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.websocket.DeploymentException;
import jakarta.websocket.server.ServerContainer;
import jakarta.websocket.server.ServerEndpoint;
import java.io.IOException;
import java.net.URI;
import java.security.Principal;
import java.util.EnumSet;
import java.util.List;
import org.apache.catalina.servlets.DefaultServlet;
import org.apache.catalina.startup.Tomcat;

/** Runs the web application in a directory. The test inserts the manual's registration. */
public class Sockets implements ServletContextListener {
  @ServerEndpoint("/chat")
  public static class Chat {}

  /** Believes the header User. */
  public static class Authentication extends HttpFilter {
    @Override
    protected void doFilter(HttpServletRequest request, HttpServletResponse response, FilterChain chain)
        throws IOException, ServletException {
      chain.doFilter(new HttpServletRequestWrapper(request) {
        @Override
        public Principal getUserPrincipal() {
          return this::getRemoteUser;
        }

        @Override
        public String getRemoteUser() {
          return getHeader("User");
        }
      }, response);
    }
  }

  public static void main(String[] args) throws Exception {
    var tomcat = new Tomcat();
    tomcat.setBaseDir(args[0]);
    tomcat.setPort(0);
    tomcat.getConnector().setProperty("address", "127.0.0.1");
    tomcat.setAddDefaultWebXmlToWebapp(false);
    tomcat.addWebapp("", args[0]);
    tomcat.start();
    System.out.println(tomcat.getConnector().getLocalPort());
    tomcat.getServer().await();
  }

  @Override
  public void contextInitialized(ServletContextEvent event) {
    var servletContext = event.getServletContext();
    servletContext.addServlet("default", new DefaultServlet()).addMapping("/");
    try {
      ((ServerContainer) servletContext.getAttribute(ServerContainer.class.getName())).addEndpoint(Chat.class);
    } catch (DeploymentException e) {
      throw new IllegalStateException(e);
    }
    // REGISTRATION
  }
}
