package example;

import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;

/**
 * Finds the status by which a request is refunded. A visitor who leaves causes an IOException, and must pay. But a database that is
 * down causes one, too, so the state of the request and the response must tell them apart.
 */
record Outcome(Upload upload, OpenResponse response) {
  static final int ABORTED = 0; // no bucket lists this status

  /** A container throws these when the handler reads a malformed query or form, and answers them with a 4xx of its own choice. */
  private static final List<String> BAD_REQUESTS = List.of(
      "org.eclipse.jetty.http.HttpException",
      "org.apache.tomcat.util.http.InvalidParameterException",
      "io.undertow.util.BadRequestException");

  /** Returns the status after the handler has returned. It may have caught the failure of a write, or of an upload. */
  int afterReturn() {
    int status = response.getStatus();
    return needsDelivery(status) && response.isBroken() ? ABORTED : unlessUploadIsBroken(status);
  }

  /** Returns the status after the handler has thrown an exception. */
  int afterException(Throwable failure) {
    if (response.isCommitted()) {
      return afterCommit(failure);
    }
    // Spring Security answers these two once they have passed this filter. As 500s, wrong passwords would be refunded.
    if (hasCause(failure, "org.springframework.security.core.AuthenticationException")) {
      return HttpServletResponse.SC_UNAUTHORIZED;
    }
    if (hasCause(failure, "org.springframework.security.access.AccessDeniedException")) {
      return HttpServletResponse.SC_FORBIDDEN;
    }
    if (BAD_REQUESTS.stream().anyMatch(className -> hasCause(failure, className))) {
      return ABORTED;
    }
    return unlessUploadIsBroken(HttpServletResponse.SC_INTERNAL_SERVER_ERROR);
  }

  /** Returns the status after the container has reported an error of an asynchronous request, such as a closed connection. */
  int afterAsyncError(Throwable failure) {
    if (response.isCommitted()) {
      return afterCommit(failure);
    }
    return isIo(failure) ? ABORTED : afterException(failure);
  }

  int afterTimeout() {
    return unlessUploadIsBroken(response.isCommitted() ? response.getStatus() : HttpServletResponse.SC_INTERNAL_SERVER_ERROR);
  }

  private int afterCommit(Throwable failure) {
    int status = response.getStatus();
    return needsDelivery(status) && isIo(failure) ? ABORTED : unlessUploadIsBroken(status);
  }

  private static boolean needsDelivery(int status) {
    return status == HttpServletResponse.SC_OK || status == 499; // a stranger's 401 is refunded even if it has left
  }

  private int unlessUploadIsBroken(int status) {
    return status >= 500 && upload.isBroken() ? ABORTED : status;
  }

  static boolean isIo(Throwable failure) {
    return hasCause(failure, IOException.class.getName());
  }

  /** Compares names, so that the filter compiles without Spring. */
  private static boolean hasCause(Throwable failure, String className) {
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      if (isSubtype(cause.getClass(), className)) {
        return true;
      }
    }
    return false;
  }

  private static boolean isSubtype(Class<?> type, String className) {
    if (type == null) {
      return false;
    }
    return type.getName().equals(className)
        || isSubtype(type.getSuperclass(), className)
        || Arrays.stream(type.getInterfaces()).anyMatch(implemented -> isSubtype(implemented, className));
  }
}
