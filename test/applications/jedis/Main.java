package applications;

import static applications.Checks.*;

import java.util.List;
import java.util.Map;
import redis.clients.jedis.*;
import redis.clients.jedis.csc.CacheConfig;
import redis.clients.jedis.params.SetParams;

/** Jedis's client-side cache on one node, with a writer on another. */
public final class Main {
  public static void main(String[] addresses) {
    var cached = RedisClient.builder()
        .hostAndPort(HostAndPort.from(addresses[0]))
        .clientConfig(DefaultJedisClientConfig.builder().resp3().build())
        .cacheConfig(CacheConfig.builder().build())
        .build();
    var writer = RedisClient.create(HostAndPort.from(addresses[1]));

    check("repeated reads come from the cache", () -> {
      writer.set("price", "1");
      for (int i = 0; i < 100; i++) equal(cached.get("price"), "1");
      equal(cached.getCache().getStats().getHitCount(), 99L);
    });
    check("a write through another node invalidates", () -> {
      writer.set("price", "2");
      becomes(() -> cached.get("price"), "2");
    });
    check("the expiry of a key invalidates", () -> {
      writer.set("offer", "open", SetParams.setParams().ex(2));
      equal(cached.get("offer"), "open");
      becomes(() -> cached.get("offer"), null);
    });
    check("the expiry of a hash field invalidates", () -> {
      var session = Map.of("user", "7", "code", "1234");
      writer.hset("session", session);
      equal(writer.hexpire("session", 2, "code"), List.of(1L));
      equal(cached.hgetAll("session"), session);
      becomes(() -> cached.hgetAll("session"), Map.of("user", "7"));
    });
    check("a flush invalidates", () -> {
      writer.flushAll();
      becomes(() -> cached.hgetAll("session"), Map.of());
    });
    done();
  }
}
