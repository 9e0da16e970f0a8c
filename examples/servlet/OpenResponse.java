package example;

import jakarta.servlet.ServletOutputStream;
import jakarta.servlet.WriteListener;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.function.IntConsumer;

/**
 * A response that only the container can end, which it does after the release and the refund. A handler could end it
 * earlier in four ways: by writing Content-Length bytes, by closing it, by flushing one that has no body, or by a redirect.
 * It also remembers whether a write has failed, whatever the handler then does with the exception.
 */
final class OpenResponse extends HttpServletResponseWrapper {
  private interface Write {
    void run() throws IOException;
  }

  private final String method;
  private final IntConsumer beforeCommit; // gets the status before each call that may send it
  private volatile boolean isBroken;
  private volatile String redirect; // the location, or null; with one, the response acts as if it had been sent

  OpenResponse(HttpServletResponse response, String method, IntConsumer beforeCommit) {
    super(response);
    this.method = method;
    this.beforeCommit = beforeCommit;
  }

  boolean isBroken() {
    return isBroken;
  }

  /** Call this after the release. If that is too late, the container has sent the redirect's status and Location as they were. */
  void sendPostponedRedirect() {
    if (redirect == null || super.isCommitted()) {
      return;
    }
    try {
      super.sendRedirect(redirect);
    } catch (IOException _) {
      // The visitor has left.
    }
  }

  /** Announces the status, and returns true, unless the handler has redirected. What it writes then must reach no visitor. */
  private boolean beginWrite() {
    beforeCommit.accept(getStatus());
    return redirect == null;
  }

  private void beginReplacement(int status) {
    if (isCommitted()) {
      throw new IllegalStateException("the response is committed");
    }
    beforeCommit.accept(status);
  }

  private void watch(Write write) throws IOException {
    try {
      if (beginWrite()) {
        write.run();
      }
    } catch (IOException e) {
      isBroken = true;
      throw e;
    }
  }

  @Override
  public void sendError(int status) throws IOException {
    beginReplacement(status);
    super.sendError(status);
  }

  @Override
  public void sendError(int status, String message) throws IOException {
    beginReplacement(status);
    super.sendError(status, message);
  }

  /** Postpones the redirect, because Jetty would send it at once. */
  @Override
  public void sendRedirect(String location) {
    beginReplacement(SC_FOUND);
    resetBuffer();
    setStatus(SC_FOUND);
    setHeader("Location", location);
    redirect = location;
  }

  @Override
  public boolean isCommitted() {
    return redirect != null || super.isCommitted();
  }

  @Override
  public int getStatus() {
    return redirect != null ? SC_FOUND : super.getStatus();
  }

  @Override
  public void setContentLength(int length) {}

  @Override
  public void setContentLengthLong(long length) {}

  @Override
  public void setHeader(String name, String value) {
    if (!"Content-Length".equalsIgnoreCase(name)) {
      super.setHeader(name, value);
    }
  }

  @Override
  public void addHeader(String name, String value) {
    if (!"Content-Length".equalsIgnoreCase(name)) {
      super.addHeader(name, value);
    }
  }

  @Override
  public void setIntHeader(String name, int value) {
    setHeader(name, Integer.toString(value));
  }

  @Override
  public void addIntHeader(String name, int value) {
    addHeader(name, Integer.toString(value));
  }

  @Override
  public void flushBuffer() throws IOException {
    if (hasBody()) {
      watch(super::flushBuffer);
    }
  }

  @Override
  public PrintWriter getWriter() throws IOException {
    PrintWriter writer = super.getWriter();
    return new PrintWriter(writer) {
      @Override
      public void write(int c) {
        if (beginWrite()) {
          super.write(c);
        }
      }

      @Override
      public void write(char[] chars, int offset, int length) {
        if (beginWrite()) {
          super.write(chars, offset, length);
        }
      }

      @Override
      public void write(String text, int offset, int length) {
        if (beginWrite()) {
          super.write(text, offset, length);
        }
      }

      @Override
      public void flush() {
        if (hasBody() && beginWrite() && writer.checkError()) { // checkError flushes; a PrintWriter throws no IOException
          isBroken = true;
        }
      }

      @Override
      public void close() {}
    };
  }

  @Override
  public ServletOutputStream getOutputStream() throws IOException {
    ServletOutputStream out = super.getOutputStream();
    return new ServletOutputStream() { // its close does nothing
      @Override
      public void write(int b) throws IOException {
        watch(() -> out.write(b));
      }

      @Override
      public void write(byte[] bytes, int offset, int length) throws IOException {
        watch(() -> out.write(bytes, offset, length));
      }

      @Override
      public void flush() throws IOException {
        if (hasBody()) {
          watch(out::flush);
        }
      }

      @Override
      public boolean isReady() {
        return out.isReady();
      }

      @Override
      public void setWriteListener(WriteListener listener) {
        out.setWriteListener(listener);
      }
    };
  }

  private boolean hasBody() {
    return !method.equals("HEAD") && getStatus() != SC_NO_CONTENT && getStatus() != SC_NOT_MODIFIED;
  }
}
