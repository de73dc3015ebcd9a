package applications;

import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

/** Two Redisson instances on different nodes. */
public class Main {
  private static RedissonClient first, second;

  private static RedissonClient connect(String address) {
    var config = new Config();
    config.useSingleServer().setAddress("redis://" + address);
    return Redisson.create(config);
  }

  public static void main(String[] addresses) {
    boolean hasStarted = Checks.check("two instances connect", () -> {
      first = connect(addresses[0]);
      second = connect(addresses[1]);
    });
    if (!hasStarted) System.exit(1);
    Coordination.run(first, second);
    Data.run(first, second);
    Caches.run(first, second);
    Checks.done();
  }
}
