package applications;

import static applications.Checks.*;

import java.net.CookieManager;
import java.net.URI;
import java.net.http.*;
import java.util.*;
import org.springframework.boot.SpringApplication;
import org.springframework.context.ApplicationContext;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.session.data.redis.RedisIndexedSessionRepository;

/** Browsers that use two instances of {@link Site}, on different nodes. */
public class Main {
  private static ApplicationContext first, second;

  private static class Browser {
    private final HttpClient client = HttpClient.newBuilder().cookieHandler(new CookieManager()).build();

    String get(ApplicationContext site, String path) throws Exception {
      var uri = URI.create("http://127.0.0.1:" + site.getEnvironment().getProperty("local.server.port") + path);
      var response = client.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString());
      equal(response.statusCode(), 200);
      return response.body();
    }
  }

  private static ApplicationContext start(String address) {
    return SpringApplication.run(
        Site.class, "--spring.data.redis.url=redis://" + address, "--server.address=127.0.0.1", "--server.port=0");
  }

  private static Set<String> sessionsOf(String user) {
    return second.getBean(RedisIndexedSessionRepository.class).findByPrincipalName(user).keySet();
  }

  /** Reads the index itself, because the repository hides entries of sessions that have ended. */
  private static boolean isIndexed(String user) {
    return !first.getBean(StringRedisTemplate.class).keys("spring:session:index:*:" + user).isEmpty();
  }

  private static void bothReceive(String id, String... events) throws Exception {
    for (var site : List.of(first, second)) becomes(() -> site.getBean(Site.class).eventsOf(id), List.of(events));
  }

  public static void main(String[] addresses) {
    boolean hasStarted = check("two instances start", () -> {
      first = start(addresses[0]);
      second = start(addresses[1]);
    });
    if (!hasStarted) System.exit(1);

    check("a login is valid on the other instance", () -> {
      var browser = new Browser();
      browser.get(first, "/login/ada");
      equal(browser.get(second, "/user"), "ada");
    });
    check("sessions are found by principal", () -> {
      var ids = Set.of(new Browser().get(first, "/login/bob"), new Browser().get(second, "/login/bob"));
      equal(sessionsOf("bob"), ids);
    });
    check("both instances get one created event", () -> {
      bothReceive(new Browser().get(first, "/login/cy"), "SessionCreatedEvent");
    });
    check("a session survives a change of its id", () -> {
      var browser = new Browser();
      var oldId = browser.get(first, "/login/dee");
      var newId = browser.get(second, "/rotate");
      equal(browser.get(first, "/user"), "dee");
      equal(sessionsOf("dee"), Set.of(newId));
      bothReceive(oldId, "SessionCreatedEvent");
    });
    check("after a logout, both instances get one deleted event", () -> {
      var browser = new Browser();
      var id = browser.get(first, "/login/eve");
      browser.get(second, "/logout");
      bothReceive(id, "SessionCreatedEvent", "SessionDeletedEvent");
      equal(browser.get(first, "/user"), "anonymous");
      becomes(() -> isIndexed("eve"), false);
    });
    check("for an idle session, both instances get one expired event, which clears the index", () -> {
      var browser = new Browser();
      var id = browser.get(first, "/login/fay");
      equal(isIndexed("fay"), true);
      browser.get(second, "/shorten");
      bothReceive(id, "SessionCreatedEvent", "SessionExpiredEvent");
      becomes(() -> isIndexed("fay"), false);
      equal(browser.get(first, "/user"), "anonymous");
    });
    done();
  }
}
