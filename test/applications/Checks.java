package applications;

import java.util.Objects;
import java.util.concurrent.*;

/** Runs named checks, and prints their results for report.ts. */
final class Checks {
  static final int WAIT_SECONDS = 40;

  interface Body {
    void run() throws Exception;
  }

  /** Returns whether the check passed. It runs on its own thread, so that the others still run if it hangs. */
  static boolean check(String name, Body body) {
    var thread = Executors.newSingleThreadExecutor();
    try {
      thread.submit(() -> {
        body.run();
        return null;
      }).get(5, TimeUnit.MINUTES);
      System.out.println("pass\t" + name);
      return true;
    } catch (Exception error) {
      Throwable cause = error;
      while (cause.getCause() != null) cause = cause.getCause();
      cause.printStackTrace();
      System.out.println("fail\t" + name + "\t" + cause.toString().replace('\n', ' '));
      return false;
    } finally {
      thread.shutdownNow();
    }
  }

  static void equal(Object actual, Object expected) {
    if (!Objects.equals(actual, expected)) throw new AssertionError("expected " + expected + ", got " + actual);
  }

  static void becomes(Callable<Object> actual, Object expected) throws Exception {
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(WAIT_SECONDS);
    Object value;
    while (!Objects.equals(value = actual.call(), expected) && System.nanoTime() < deadline) Thread.sleep(50);
    equal(value, expected);
  }

  static <T> T next(BlockingQueue<T> events) throws InterruptedException {
    return events.poll(WAIT_SECONDS, TimeUnit.SECONDS);
  }

  static <T> T await(Future<T> result) throws Exception {
    return result.get(WAIT_SECONDS, TimeUnit.SECONDS);
  }

  static void done() {
    System.out.println("done");
    System.exit(0);
  }
}
