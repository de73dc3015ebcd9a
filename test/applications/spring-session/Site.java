package applications;

import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpSession;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.event.EventListener;
import org.springframework.session.FindByIndexNameSessionRepository;
import org.springframework.session.data.redis.config.annotation.web.http.EnableRedisIndexedHttpSession;
import org.springframework.session.events.AbstractSessionEvent;
import org.springframework.web.bind.annotation.*;

/** A web application that keeps its sessions in the indexed repository, and records their events. */
@EnableAutoConfiguration
@EnableRedisIndexedHttpSession
@RestController
public class Site {
  private static final String USER = FindByIndexNameSessionRepository.PRINCIPAL_NAME_INDEX_NAME;
  private final List<AbstractSessionEvent> events = new CopyOnWriteArrayList<>();

  @GetMapping("/login/{user}")
  String login(@PathVariable String user, HttpSession session) {
    session.setAttribute(USER, user);
    return session.getId();
  }

  @GetMapping("/user")
  String user(HttpServletRequest request) {
    var session = request.getSession(false);
    return session == null ? "anonymous" : (String) session.getAttribute(USER);
  }

  @GetMapping("/rotate")
  String rotate(HttpServletRequest request) {
    return request.changeSessionId();
  }

  @GetMapping("/shorten")
  void shorten(HttpSession session) {
    session.setMaxInactiveInterval(3);
  }

  @GetMapping("/logout")
  void logout(HttpSession session) {
    session.invalidate();
  }

  @EventListener
  void record(AbstractSessionEvent event) {
    events.add(event);
  }

  /** Sorted, because Spring handles each event on a new thread. */
  List<String> eventsOf(String id) {
    return events.stream()
        .filter(event -> event.getSessionId().equals(id))
        .map(event -> event.getClass().getSimpleName())
        .sorted()
        .toList();
  }
}
