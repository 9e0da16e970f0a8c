package example;

import jakarta.servlet.ReadListener;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletInputStream;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletRequestWrapper;
import jakarta.servlet.http.Part;
import java.io.BufferedReader;
import java.io.FilterReader;
import java.io.IOException;
import java.util.Collection;
import java.util.Enumeration;
import java.util.Map;

/** A request that remembers whether reading its body has failed, whatever the handler then does with the exception. */
final class Upload extends HttpServletRequestWrapper {
  private interface Read<T, E extends Exception> {
    T run() throws E;
  }

  private volatile boolean isBroken;
  private BufferedReader reader;

  Upload(HttpServletRequest request) {
    super(request);
  }

  boolean isBroken() {
    return isBroken;
  }

  private <T, E extends Exception> T watch(Read<T, E> read) throws E {
    try {
      return read.run();
    } catch (Exception e) {
      noteFailure(e);
      throw e;
    }
  }

  private void noteFailure(Exception e) {
    if (Outcome.isIo(e)) {
      isBroken = true;
    }
  }

  @Override
  public ServletInputStream getInputStream() throws IOException {
    ServletInputStream in = super.getInputStream();
    return new ServletInputStream() {
      @Override
      public int read() throws IOException {
        return watch(() -> in.read());
      }

      @Override
      public int read(byte[] bytes, int offset, int length) throws IOException {
        return watch(() -> in.read(bytes, offset, length));
      }

      @Override
      public int available() throws IOException {
        return in.available();
      }

      @Override
      public void close() throws IOException {
        in.close();
      }

      @Override
      public boolean isFinished() {
        return in.isFinished();
      }

      @Override
      public boolean isReady() {
        return in.isReady();
      }

      @Override
      public void setReadListener(ReadListener listener) {
        in.setReadListener(listener);
      }
    };
  }

  @Override
  public BufferedReader getReader() throws IOException {
    if (reader == null) { // a second one would miss what the first has buffered
      reader = new BufferedReader(new FilterReader(super.getReader()) {
        @Override
        public int read(char[] chars, int offset, int length) throws IOException {
          return watch(() -> in.read(chars, offset, length));
        }
      });
    }
    return reader;
  }

  // The container reads a form or a multipart body at the first call of one of these methods.

  @Override
  public String getParameter(String name) {
    return watch(() -> super.getParameter(name));
  }

  @Override
  public String[] getParameterValues(String name) {
    return watch(() -> super.getParameterValues(name));
  }

  @Override
  public Enumeration<String> getParameterNames() {
    return watch(super::getParameterNames);
  }

  @Override
  public Map<String, String[]> getParameterMap() {
    return watch(super::getParameterMap);
  }

  @Override
  public Collection<Part> getParts() throws IOException, ServletException {
    try {
      return super.getParts();
    } catch (IOException | ServletException | RuntimeException e) {
      noteFailure(e);
      throw e;
    }
  }

  @Override
  public Part getPart(String name) throws IOException, ServletException {
    getParts();
    return super.getPart(name);
  }
}
