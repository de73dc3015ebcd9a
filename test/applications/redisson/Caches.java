package applications;

import static applications.Checks.*;
import static java.util.concurrent.TimeUnit.*;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.*;
import org.redisson.Redisson;
import org.redisson.api.*;
import org.redisson.api.listener.MapExpiredListener;
import org.redisson.api.listener.SetObjectListener;
import org.redisson.api.map.event.*;
import org.redisson.api.options.ClientSideCachingOptions;
import org.redisson.api.options.LocalCachedMapOptions;
import org.redisson.api.redisnode.RedisNodes;
import org.redisson.config.*;

/** Redisson's caches and listeners. */
final class Caches {
  static void run(RedissonClient first, RedissonClient second) {
    check("map cache: listeners get created, updated and removed entries", () -> {
      var events = new LinkedBlockingQueue<String>();
      RMapCache<String, String> map = first.getMapCache("cache"), other = second.getMapCache("cache");
      other.addListener((EntryCreatedListener<?, ?>) event -> events.add("created " + event.getValue()));
      other.addListener((EntryUpdatedListener<?, ?>) event -> events.add("updated " + event.getOldValue()));
      other.addListener((EntryRemovedListener<?, ?>) event -> events.add("removed " + event.getKey()));
      map.put("key", "one");
      equal(next(events), "created one");
      map.put("key", "two", 1, HOURS);
      equal(next(events), "updated one");
      map.remove("key");
      equal(next(events), "removed key");
    });
    check("map cache: an entry expires, and its listener is called", () -> {
      var events = new LinkedBlockingQueue<Object>();
      RMapCache<String, String> map = first.getMapCache("expiring"), other = second.getMapCache("expiring");
      other.addListener((EntryExpiredListener<?, ?>) event -> events.add(event.getKey()));
      map.put("short", "one", 200, MILLISECONDS);
      map.put("long", "two", 1, HOURS, 1, HOURS);
      equal(next(events), "short");
      equal(other.readAllMap().toString(), "{long=two}");
    });
    check("map cache: the size limit evicts", () -> {
      var map = first.getMapCache("bounded");
      map.setMaxSize(3);
      for (int i = 0; i < 10; i++) map.fastPut(i, i);
      equal(second.getMapCache("bounded").size(), 3);
    });
    check("native map cache: only the entries with a TTL expire", () -> {
      RMapCacheNative<String, String> map = first.getMapCacheNative("native"), other = second.getMapCacheNative("native");
      map.put("long", "one", Duration.ofHours(1));
      map.put("plain", "two");
      map.fastPut("short", "three", Duration.ofMillis(300));
      map.putAll(Map.of("a", "four", "b", "five"), Duration.ofMillis(300));
      becomes(other::size, 2);
      equal(other.readAllMap(), Map.of("long", "one", "plain", "two"));
      equal(other.putIfAbsent("short", "six", Duration.ofHours(1)), null);
      equal(map.putIfAbsent("short", "seven", Duration.ofHours(1)), "six");
    });
    check("native map cache: TTLs are read, changed and cleared", () -> {
      RMapCacheNative<String, String> map = first.getMapCacheNative("ttls"), other = second.getMapCacheNative("ttls");
      map.put("key", "one", Duration.ofHours(1));
      equal(Math.round(other.remainTimeToLive("key") / 60_000.0), 60L);
      equal(other.expireEntryIfGreater("key", Duration.ofMinutes(1)), false);
      equal(other.expireEntryIfLess("key", Duration.ofMinutes(1)), true);
      equal(map.clearExpire("key"), true);
      equal(other.remainTimeToLive("key"), -1L);
      equal(map.expireEntry("key", Duration.ofMillis(100)), true);
      becomes(other::isExists, false);
    });
    check("local cached map: a write invalidates the other instance", () -> {
      var map = first.getLocalCachedMap(LocalCachedMapOptions.name("local"));
      var other = second.getLocalCachedMap(LocalCachedMapOptions.name("local"));
      other.put("key", "one");
      equal(other.getCachedMap().get("key"), "one");
      map.put("key", "two");
      becomes(() -> other.get("key"), "two");
      map.clearLocalCache();
      equal(other.getCachedMap().size(), 0);
    });
    check("local cached map: with UPDATE, concurrent writers leave a reader's cache right", () -> {
      var options = LocalCachedMapOptions.<String, String>name("updated").syncStrategy(LocalCachedMapOptions.SyncStrategy.UPDATE);
      RLocalCachedMap<String, String> map = first.getLocalCachedMap(options), other = second.getLocalCachedMap(options);
      var reader = Redisson.create(new Config(second.getConfig()));
      // A writer ignores its own messages, so only a third instance follows the order of all writes.
      RLocalCachedMap<String, String> cache = reader.getLocalCachedMap(options);
      for (int i = 0; i < 200; i++) {
        var writes = new CompletableFuture<?>[] {
          map.fastPutAsync("key" + i, "one").toCompletableFuture(), other.fastPutAsync("key" + i, "two").toCompletableFuture()
        };
        CompletableFuture.allOf(writes).get(1, MINUTES);
      }
      Map<String, String> stored = first.<String, String>getMap("updated").readAllMap();
      equal(stored.size(), 200);
      becomes(() -> Map.copyOf(cache.getCachedMap()), stored);
      reader.shutdown();
    });
    check("client-side caching over RESP3", () -> {
      var client = Redisson.create(new Config(second.getConfig()).setProtocol(Protocol.RESP3));
      var cached = client.getClientSideCaching(ClientSideCachingOptions.defaults()).getBucket("tracked");
      first.getBucket("tracked").set("one");
      equal(cached.get(), "one");
      first.getBucket("tracked").set("two");
      becomes(cached::get, "two");
      client.shutdown();
    });
    // These come last, because they need a setting.
    check("object listeners get keyspace notifications", () -> {
      first.getRedisNodes(RedisNodes.SINGLE).getInstance().setConfig("notify-keyspace-events", "KEA");
      var events = new LinkedBlockingQueue<String>();
      RBucket<String> bucket = first.getBucket("watched"), other = second.getBucket("watched");
      other.addListener((SetObjectListener) name -> events.add("set"));
      other.addListener((DeletedObjectListener) name -> events.add("deleted"));
      other.addListener((ExpiredObjectListener) name -> events.add("expired"));
      bucket.set("one");
      equal(next(events), "set");
      bucket.delete();
      equal(next(events), "deleted");
      bucket.set("two", Duration.ofSeconds(1));
      equal(next(events), "set");
      equal(next(events), "expired");
    });
    check("native map cache: a listener hears of an expiry that nobody reads", () -> {
      var events = new LinkedBlockingQueue<String>();
      second.getMapCacheNative("heard").addListener((MapExpiredListener) (name, field) -> events.add(name));
      first.getMapCacheNative("heard").put("key", "one", Duration.ofMillis(300));
      equal(next(events), "heard");
    });
  }
}
