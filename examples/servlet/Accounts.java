package example;

import static java.nio.charset.StandardCharsets.UTF_8;

import jakarta.servlet.http.HttpServletRequest;
import java.lang.reflect.Method;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.Principal;
import java.util.HexFormat;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Finds the account of a request. Spring Security names a principal of an unknown class by its toString, which may change with
 * each request, or show a password. Such a user counts as follows, with a warning in the first two cases:
 *
 * <ul>
 *   <li>If the text has the object's identity hash, as User@1b2c3d does, by address. A route with key: [account] answers 500.
 *   <li>If it has a "=", as User[id=7, password=...] does, by its SHA-256. So a changed field starts a new count, and a field that
 *       prints an identity hash, such as an array, does so in each request.
 *   <li>Otherwise by the text itself.
 * </ul>
 *
 * <p>Reflection keeps this class independent of Spring.
 */
final class Accounts {
  private static final int MAX_ID_BYTES = 256;

  private final Set<Class<?>> logged = ConcurrentHashMap.newKeySet();

  /** Returns a value that weir accepts, or null if the request counts by address. Long names are hashed, as the clients do. */
  String of(HttpServletRequest request) {
    String name = request.getRemoteUser();
    if (name == null) {
      return null;
    }
    Object principal = call(request.getUserPrincipal(), "getPrincipal");
    if (principal != null && name.contains("@" + Integer.toHexString(System.identityHashCode(principal)))) {
      warnOnce(principal, "address");
      return null;
    }
    if (name.contains("=") && isOnlyToString(name, principal)) {
      warnOnce(principal, "the SHA-256 of its toString");
      return sha256(name);
    }
    return name.getBytes(UTF_8).length > MAX_ID_BYTES ? sha256(name) : name;
  }

  /** A real name may contain "=" and equal toString, too: "uid=ann" as a String, or the getUsername of a UserDetails. */
  private static boolean isOnlyToString(String name, Object principal) {
    if (principal == null || principal instanceof CharSequence) {
      return false;
    }
    Object ownName = principal instanceof Principal named ? named.getName() : call(principal, "getName");
    if (name.equals(ownName) || name.equals(call(principal, "getUsername"))) {
      return false;
    }
    try {
      return name.equals(principal.toString());
    } catch (RuntimeException e) { // as for an entity with lazy fields; so the name has another source
      return false;
    }
  }

  /** Returns the result of a public method, or null if the target lacks it, or it fails. */
  private static Object call(Object target, String methodName) {
    if (target == null) {
      return null;
    }
    try {
      Method method = target.getClass().getMethod(methodName);
      method.trySetAccessible(); // its class need not be public
      return method.invoke(target);
    } catch (ReflectiveOperationException e) {
      return null;
    }
  }

  private void warnOnce(Object principal, String key) {
    if (logged.add(principal.getClass())) {
      Weir.LOG.log(System.Logger.Level.WARNING, "users of " + principal.getClass().getName() + " count by " + key
          + " until it implements UserDetails, or java.security.Principal with the user's ID as its name");
    }
  }

  private static String sha256(String text) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(text.getBytes(UTF_8)));
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every JDK has SHA-256", e);
    }
  }
}
