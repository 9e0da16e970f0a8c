package shop;

import example.WeirConfiguration;
import example.WeirFilter;
import jakarta.servlet.Filter;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.Reader;
import java.io.UncheckedIOException;
import java.io.Writer;
import java.net.ConnectException;
import java.net.URI;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.Semaphore;
import java.util.logging.Logger;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.web.servlet.FilterRegistrationBean;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.core.env.Environment;
import org.springframework.http.ResponseEntity;
import org.springframework.security.access.AccessDeniedException;
import org.springframework.security.authentication.BadCredentialsException;
import org.springframework.security.config.Customizer;
import org.springframework.security.config.annotation.web.builders.HttpSecurity;
import org.springframework.security.core.userdetails.User;
import org.springframework.security.core.userdetails.UserDetailsService;
import org.springframework.security.web.SecurityFilterChain;
import org.springframework.security.web.access.intercept.AuthorizationFilter;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;
import org.springframework.web.context.request.async.DeferredResult;
import org.springframework.web.cors.CorsConfiguration;
import org.springframework.web.cors.UrlBasedCorsConfigurationSource;
import org.springframework.web.filter.ForwardedHeaderFilter;
import org.springframework.web.filter.UrlHandlerFilter;
import org.springframework.web.multipart.MultipartFile;

/** A Spring Boot application with Spring Security. The properties shop.* choose its variants. */
@SpringBootApplication(proxyBeanMethods = false)
@Import(WeirConfiguration.class)
@RestController
public class Shop {
  private static final Logger WEIR_LOG = Logger.getLogger("weir");
  private static final Queue<String> WARNINGS = new ConcurrentLinkedQueue<>();

  private final Environment environment;
  private volatile boolean isParked;

  Shop(Environment environment) {
    this.environment = environment;
  }

  /** Starts an application for each argument, which has properties with spaces between them. Prints its ports, or why it has failed. */
  public static void main(String[] variants) {
    WEIR_LOG.setFilter(entry -> {
      WARNINGS.add(entry.getMessage());
      return false;
    });
    for (String variant : variants) {
      try {
        var context = SpringApplication.run(Shop.class, variant.split(" "));
        System.out.println(context.getEnvironment().resolvePlaceholders("${local.server.port} ${local.management.port}"));
      } catch (RuntimeException e) {
        Throwable cause = e;
        while (cause.getCause() != null) {
          cause = cause.getCause();
        }
        System.out.println(cause.getMessage());
      }
    }
  }

  @Bean
  UserDetailsService users() {
    return name -> User.withUsername(name).password("{noop}right").build();
  }

  @Bean
  SecurityFilterChain security(HttpSecurity http, ApplicationContext context) throws Exception {
    http.csrf(csrf -> csrf.disable());
    http.formLogin(form -> form.loginProcessingUrl(environment.getProperty("shop.login", "/login")));
    http.httpBasic(Customizer.withDefaults());
    http.authorizeHttpRequests(requests -> requests.anyRequest().authenticated());
    http.addFilterBefore(new Tokens(), AuthorizationFilter.class);
    if (environment.containsProperty("shop.cors")) {
      var allowed = new CorsConfiguration();
      allowed.addAllowedOrigin("https://app.example");
      allowed.addAllowedMethod("*");
      allowed.addAllowedHeader("*");
      var paths = new UrlBasedCorsConfigurationSource();
      paths.registerCorsConfiguration("/**", allowed);
      http.cors(cors -> cors.configurationSource(paths));
    }
    context.getBeanProvider(WeirFilter.class).ifAvailable(filter -> http.addFilterAfter(filter, AuthorizationFilter.class));
    if ("chain".equals(environment.getProperty("shop.forwarded"))) {
      http.addFilterBefore(new ForwardedHeaderFilter(), AuthorizationFilter.class);
    }
    return http.build();
  }

  @Bean
  @ConditionalOnProperty("shop.own-filter")
  WeirFilter ownFilter() {
    var nodes = List.of(URI.create(environment.getProperty("weir.nodes")));
    return new WeirFilter(nodes, environment.getProperty("weir.token"), 60_000, false);
  }

  @Bean
  @ConditionalOnProperty(name = "shop.forwarded", havingValue = "bean")
  Filter forwardedBean() {
    return new ForwardedHeaderFilter();
  }

  @Bean
  @ConditionalOnProperty(name = "shop.forwarded", havingValue = "registration")
  FilterRegistrationBean<Filter> forwardedRegistration() {
    return new FilterRegistrationBean<>(new ForwardedHeaderFilter());
  }

  @Bean
  FilterRegistrationBean<Filter> trailingSlashes() {
    var registration = new FilterRegistrationBean<Filter>(UrlHandlerFilter.trailingSlashHandler("/login").wrapRequest().build());
    registration.setOrder(-1000);
    return registration;
  }

  /** Notes when the container has taken the parked request over. */
  @Bean
  FilterRegistrationBean<Filter> parking() {
    return new FilterRegistrationBean<>((request, response, chain) -> {
      chain.doFilter(request, response);
      if (((HttpServletRequest) request).getRequestURI().equals("/quota/parked")) {
        isParked = true;
      }
    });
  }

  @RequestMapping({"/cross-origin", "/four", "/slot", "/token", "/quota/ok"})
  String ok() {
    return "ok";
  }

  @RequestMapping("/warnings")
  String warnings() {
    return String.join("\n", WARNINGS);
  }

  /** Returns when every thread of the common pool waits for ever. */
  @RequestMapping("/occupy-pool")
  String occupyPool() {
    int threads = ForkJoinPool.getCommonPoolParallelism();
    var waiting = new Semaphore(0);
    for (int i = 0; i < threads; i++) {
      CompletableFuture.runAsync(() -> {
        waiting.release();
        new Semaphore(0).acquireUninterruptibly();
      });
    }
    waiting.acquireUninterruptibly(threads);
    return threads + " threads wait";
  }

  /** Fails as a JDBC driver does when it cannot connect. */
  @RequestMapping("/quota/database")
  String database() throws SQLException {
    throw new SQLException("the connection was refused", "08001", new ConnectException());
  }

  @RequestMapping("/quota/rest")
  String rest() {
    return RestClient.create().get().uri(environment.getProperty("shop.dead")).retrieve().body(String.class);
  }

  @RequestMapping("/quota/bare")
  String bare() throws IOException {
    throw new ConnectException();
  }

  @RequestMapping("/quota/callable")
  Callable<String> callable() {
    return this::rest;
  }

  @RequestMapping("/quota/json")
  String json(@RequestBody Map<String, Object> body) {
    return rest();
  }

  @RequestMapping("/quota/form")
  String form(@RequestParam("a") String a) {
    return rest();
  }

  @RequestMapping("/quota/multipart")
  String multipart(@RequestParam("a") MultipartFile a) {
    return rest();
  }

  @RequestMapping("/quota/reader")
  String reader(Reader body) throws IOException {
    body.transferTo(Writer.nullWriter());
    return rest();
  }

  @RequestMapping("/quota/closed-reader")
  String closedReader(Reader body) throws IOException {
    try (body) {
      return reader(body);
    }
  }

  @RequestMapping("/quota/stream")
  String stream(InputStream body) {
    try (body) {
      body.transferTo(OutputStream.nullOutputStream());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return rest();
  }

  @RequestMapping("/quota/callable-stream")
  Callable<String> callableStream(InputStream body) {
    return () -> stream(body);
  }

  @RequestMapping("/quota/caught")
  ResponseEntity<String> caught(HttpServletRequest request) {
    try {
      return ResponseEntity.ok(stream(request.getInputStream()));
    } catch (IOException | RuntimeException e) {
      return ResponseEntity.internalServerError().build();
    }
  }

  @RequestMapping("/quota/download")
  void download(HttpServletResponse response) throws IOException {
    for (int i = 0; i < 100_000; i++) { // more than the sockets' buffers hold
      response.getOutputStream().write(new byte[10_000]);
    }
  }

  @RequestMapping("/quota/callable-download")
  Callable<Void> callableDownload(HttpServletResponse response) {
    return () -> {
      download(response);
      return null;
    };
  }

  @RequestMapping("/quota/parked")
  DeferredResult<String> parked() {
    return new DeferredResult<>(0L);
  }

  @RequestMapping("/is-parked")
  ResponseEntity<Void> isParked() {
    return ResponseEntity.status(isParked ? 200 : 404).build();
  }

  @RequestMapping("/quota/password")
  String password() {
    throw new BadCredentialsException("wrong password");
  }

  @RequestMapping("/quota/denied")
  String denied() {
    throw new AccessDeniedException("not a member");
  }

  @RequestMapping("/quota/callable-denied")
  Callable<String> callableDenied() {
    return this::denied;
  }
}
