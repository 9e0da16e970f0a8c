package example;

import jakarta.servlet.DispatcherType;
import jakarta.servlet.Filter;
import jakarta.servlet.http.HttpServletRequest;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.springframework.beans.BeanWrapperImpl;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.cloud.CloudPlatform;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.boot.web.servlet.FilterRegistrationBean;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.Environment;
import org.springframework.http.server.PathContainer;
import org.springframework.http.server.RequestPath;
import org.springframework.util.Assert;
import org.springframework.util.ClassUtils;
import org.springframework.util.StringUtils;
import org.springframework.web.filter.ForwardedHeaderFilter;
import org.springframework.web.util.ServletRequestPathUtils;
import org.springframework.web.util.pattern.PathPattern;
import org.springframework.web.util.pattern.PathPatternParser;

/** Adds {@link WeirFilter} to a Spring Boot application, with or without Spring Security. */
@Configuration(proxyBeanMethods = false)
@EnableConfigurationProperties(WeirConfiguration.Settings.class)
public class WeirConfiguration {
  private static final String SECURITY_CHAIN = "org.springframework.security.web.SecurityFilterChain";

  /** Spring Boot 4.2 has added the second name for the same setting. */
  private static final List<String> STRATEGY_PROPERTIES =
      List.of("server.forward-headers-strategy", "server.request.header.forwarded.strategy");

  enum WhenAway { OPEN, CLOSED }

  /** The properties weir.*. A misspelt one stops the application, because a default in its place could lift a limit. */
  @ConfigurationProperties(prefix = "weir", ignoreUnknownFields = false)
  record Settings(
      List<URI> nodes,
      String token,
      @DefaultValue("300ms") Duration timeout,
      WhenAway whenAway,
      @DefaultValue("/login") List<String> loginPaths) {
    Settings {
      Assert.notEmpty(nodes, "set weir.nodes, such as http://127.0.0.1:8080");
      for (URI node : nodes) {
        Assert.isTrue(isHttp(node), "weir.nodes has " + node + "; write a URL, such as http://127.0.0.1:8080");
      }
      Assert.isTrue(timeout.toMillis() > 0, "weir.timeout must be at least 1ms");
      Assert.notNull(whenAway, "set weir.when-away to open or closed");
      Assert.notEmpty(loginPaths, "weir.login-paths is empty; list the paths of your logins, or leave it out for /login");
      for (String path : loginPaths) {
        Assert.isTrue(path.startsWith("/"), "weir.login-paths has " + path + "; write a path, such as /login");
      }
    }

    private static boolean isHttp(URI node) {
      return node.getHost() != null && List.of("http", "https").contains(String.valueOf(node.getScheme()));
    }
  }

  private final WeirFilter filter;
  private final List<PathPattern> logins;

  WeirConfiguration(Settings settings) {
    String token = StringUtils.hasText(settings.token()) ? settings.token().strip() : null;
    filter = new WeirFilter(settings.nodes(), token, settings.timeout().toMillis(), settings.whenAway() == WhenAway.OPEN);
    logins = settings.loginPaths().stream().map(PathPatternParser.defaultInstance::parse).toList();
  }

  /** Counts logins before Spring Security, which answers them without calling later filters. They count by address. */
  @Bean
  FilterRegistrationBean<Filter> weirBeforeSecurity(@Value("${spring.security.filter.order:-100}") int securityOrder) {
    Filter forLogins = (request, response, chain) -> {
      if (isLogin((HttpServletRequest) request)) {
        filter.doFilter(request, response, chain);
      } else {
        chain.doFilter(request, response);
      }
    };
    var registration = new FilterRegistrationBean<>(forLogins);
    registration.setOrder(Math.decrementExact(securityOrder));
    return registration;
  }

  /** Counts all other requests after every other filter, when the account is known. */
  @Bean
  FilterRegistrationBean<WeirFilter> weirAfterSecurity() {
    var registration = new FilterRegistrationBean<>(filter);
    registration.setMatchAfter(true);
    registration.setDispatcherTypes(DispatcherType.REQUEST, DispatcherType.ASYNC);
    return registration;
  }

  /** Stops the application if a visitor could choose the address or the path that weir counts. */
  @Bean
  SmartInitializingSingleton weirForwardedHeadersCheck(ListableBeanFactory beans) {
    return () -> Assert.state(filtersOf(beans).stream().noneMatch(ForwardedHeaderFilter.class::isInstance),
        "ForwardedHeaderFilter lets visitors evade weir's limits with a forged X-Forwarded-For or X-Forwarded-Prefix. "
            + "Set server.forward-headers-strategy=native, and remove any ForwardedHeaderFilter of your own");
  }

  /** Stops the application if Spring Boot would trust forwarded headers only because it has detected a cloud platform. */
  @Bean
  SmartInitializingSingleton weirCloudPlatformCheck(Environment environment) {
    CloudPlatform platform = CloudPlatform.getActive(environment);
    boolean trustsByDefault = platform != null && platform.isUsingForwardHeaders();
    boolean hasStrategy = STRATEGY_PROPERTIES.stream().map(environment::getProperty).anyMatch(StringUtils::hasText);
    return () -> Assert.state(hasStrategy || !trustsByDefault,
        "On " + platform + ", Spring Boot trusts X-Forwarded-For unasked, so visitors could evade weir's limits with a forged address. "
            + "Set server.forward-headers-strategy to none if no proxy of yours writes that header, or else to native. "
            + "With Jetty, native is safe only if your outermost proxy replaces X-Forwarded-For and removes Forwarded");
  }

  /**
   * Reads the path as Spring does. A servlet mapping would miss a path that an earlier filter has changed, such as /login/.
   * The login's path may be listed with or without the context path and the servlet's path.
   */
  private boolean isLogin(HttpServletRequest request) {
    var cached = (RequestPath) request.getAttribute(ServletRequestPathUtils.PATH_ATTRIBUTE);
    RequestPath path = ServletRequestPathUtils.parseAndCache(request); // early versions of Spring 6 have no parse
    ServletRequestPathUtils.setParsedRequestPath(cached, request);
    PathContainer withinContext = path.subPath(path.contextPath().elements().size());
    PathContainer withinServlet = path.pathWithinApplication();
    return logins.stream().anyMatch(login -> login.matches(path) || login.matches(withinContext) || login.matches(withinServlet));
  }

  /** Returns the filters that are beans, are registered by beans, or are in a security chain. */
  private static List<Object> filtersOf(ListableBeanFactory beans) {
    var filters = new ArrayList<Object>(beans.getBeansOfType(Filter.class).values());
    for (FilterRegistrationBean<?> registration : beans.getBeansOfType(FilterRegistrationBean.class).values()) {
      filters.add(registration.getFilter());
    }
    if (ClassUtils.isPresent(SECURITY_CHAIN, null)) {
      for (Object chain : beans.getBeansOfType(ClassUtils.resolveClassName(SECURITY_CHAIN, null)).values()) {
        filters.addAll((List<?>) new BeanWrapperImpl(chain).getPropertyValue("filters"));
      }
    }
    return filters;
  }
}
