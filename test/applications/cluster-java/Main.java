package applications;

import io.lettuce.core.RedisURI;
import io.lettuce.core.ScanIterator;
import java.util.*;
import java.util.concurrent.locks.LockSupport;
import java.util.function.*;
import java.util.stream.*;
import redis.clients.jedis.*;

/** Jedis and Lettuce in cluster mode. clients/failover/cluster-scenario.ts describes the output. */
public final class Main {
  record Client(String name, BiConsumer<String, String> write, LongSupplier size, Supplier<List<String>> keys) {}

  public static void main(String[] addresses) {
    var clients = List.of(jedis(addresses), lettuce(addresses));
    for (var client : clients) Thread.ofPlatform().daemon().start(() -> write(client));
    while (IO.readln() != null)
      for (var client : clients)
        report(client, "refused", () -> "listed " + client.size.getAsLong() + " " + String.join(" ", client.keys.get()));
    System.exit(0);
  }

  static Client jedis(String[] addresses) {
    var cluster = RedisClusterClient.builder()
        .nodes(Stream.of(addresses).map(HostAndPort::from).collect(Collectors.toSet()))
        .clientConfig(DefaultJedisClientConfig.builder().clientName("jedis").build())
        .build();
    return new Client("jedis", (key, field) -> cluster.hset(key, field, "1"), cluster::dbSize,
        () -> List.copyOf(cluster.scanIteration(10, "*").collect(new ArrayList<>())));
  }

  static Client lettuce(String[] addresses) {
    var uris = Stream.of(addresses).map(address -> RedisURI.create("redis://" + address + "?clientName=lettuce"));
    var cluster = io.lettuce.core.cluster.RedisClusterClient.create(uris.toList()).connect().sync();
    BiConsumer<String, String> write = (key, field) -> {
      // Only a read tells Lettuce of a new node.
      cluster.hlen(key);
      cluster.hset(key, field, "1");
    };
    return new Client("lettuce", write, cluster::dbsize, () -> ScanIterator.scan(cluster).stream().toList());
  }

  static void write(Client client) {
    for (int n = 0; ; n++) {
      int round = n;
      report(client, "failed", () -> {
        client.write.accept("key:" + round % 40, client.name + ":" + round);
        return "wrote " + round + " " + System.currentTimeMillis();
      });
      LockSupport.parkNanos(100_000_000);
    }
  }

  static void report(Client client, String failure, Supplier<String> step) {
    try {
      IO.println(client.name + " " + step.get());
    } catch (RuntimeException error) {
      IO.println(client.name + " " + failure + " " + error);
    }
  }
}
