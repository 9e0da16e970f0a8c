package shop;

import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpFilter;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.security.Principal;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import javax.security.auth.x500.X500Principal;
import org.springframework.security.authentication.AbstractAuthenticationToken;
import org.springframework.security.core.AuthenticatedPrincipal;
import org.springframework.security.core.Authentication;
import org.springframework.security.core.GrantedAuthority;
import org.springframework.security.core.context.SecurityContextHolder;
import org.springframework.security.core.userdetails.UserDetails;

/** Signs in a request with "Authorization: Bearer KIND:NAME". Like a JWT filter, it makes a new principal for each request. */
final class Tokens extends HttpFilter {
  @Override
  protected void doFilter(HttpServletRequest request, HttpServletResponse response, FilterChain chain)
      throws IOException, ServletException {
    String[] words = String.valueOf(request.getHeader("Authorization")).split("[ :]");
    if (words[0].equals("Bearer")) {
      SecurityContextHolder.getContext().setAuthentication(signIn(words[1], words[2]));
    }
    chain.doFilter(request, response);
  }

  private static Authentication signIn(String kind, String name) {
    return switch (kind) {
      case "entity" -> new Token(new Entity());
      case "described" -> new Token(new Described(name));
      case "record" -> new Token(new Member(name, "secret"));
      case "claims" -> new Token(Collections.unmodifiableMap(Map.of("sub", name))); // a class that the JDK hides
      case "printed" -> new Token(new Printed(name));
      case "hashed" -> new Token(new Hashed(name));
      case "string" -> new Token(name);
      case "x500" -> new Token(new X500Principal(name));
      case "principal" -> new Token(new Named(name));
      case "authenticated" -> new Token(new Authenticated(name));
      case "details" -> new Token(new Details(name));
      case "subject" -> new SubjectToken(new Member(name, "secret"));
      case "lazy" -> new SubjectToken(new Lazy(name));
      default -> throw new IllegalArgumentException(kind);
    };
  }

  private static class Token extends AbstractAuthenticationToken {
    private final Object principal;

    Token(Object principal) {
      super(List.of());
      this.principal = principal;
      setAuthenticated(true);
    }

    @Override
    public Object getPrincipal() {
      return principal;
    }

    @Override
    public Object getCredentials() {
      return null;
    }
  }

  private interface Subject {
    String name();
  }

  /** Has a name of its own, as Spring's JwtAuthenticationToken does. */
  private static final class SubjectToken extends Token {
    SubjectToken(Subject principal) {
      super(principal);
    }

    @Override
    public String getName() {
      return ((Subject) getPrincipal()).name();
    }
  }

  private static final class Entity {}

  /** Prints itself as the ToStringBuilder of Apache Commons does. */
  private static final class Described {
    private final String name;

    Described(String name) {
      this.name = name;
    }

    @Override
    public String toString() {
      return super.toString() + "[name=" + name + "]";
    }
  }

  private record Member(String name, String password) implements Subject {}

  /** Fails as an entity does whose lazy fields can no longer be loaded. */
  private record Lazy(String name) implements Subject {
    @Override
    public String toString() {
      throw new IllegalStateException("no session");
    }
  }

  private static class Printed {
    final String name;

    Printed(String name) {
      this.name = name;
    }

    @Override
    public String toString() {
      return name;
    }
  }

  /** Object.toString prints its hashCode, which is stable. */
  private static final class Hashed {
    private final String name;

    Hashed(String name) {
      this.name = name;
    }

    @Override
    public int hashCode() {
      return name.hashCode();
    }
  }

  private static final class Named extends Printed implements Principal {
    Named(String name) {
      super(name);
    }

    @Override
    public String getName() {
      return name;
    }
  }

  private static final class Authenticated extends Printed implements AuthenticatedPrincipal {
    Authenticated(String name) {
      super(name);
    }

    @Override
    public String getName() {
      return name;
    }
  }

  private static final class Details extends Printed implements UserDetails {
    Details(String name) {
      super(name);
    }

    @Override
    public String getUsername() {
      return name;
    }

    @Override
    public String getPassword() {
      return null;
    }

    @Override
    public List<GrantedAuthority> getAuthorities() {
      return List.of();
    }
  }
}
