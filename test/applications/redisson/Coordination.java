package applications;

import static applications.Checks.*;
import static java.util.concurrent.TimeUnit.*;

import java.io.Serializable;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.Function;
import org.redisson.api.*;

/** Redisson's locks, queues, topics and services. */
final class Coordination {
  public static class Task implements Callable<Integer>, Serializable {
    public Integer call() {
      return 42;
    }
  }

  static void run(RedissonClient first, RedissonClient second) {
    var locks = new TreeMap<String, Function<RedissonClient, RLock>>();
    locks.put("lock", client -> client.getLock("lock"));
    locks.put("fair lock", client -> client.getFairLock("fair"));
    locks.put("fenced lock", client -> client.getFencedLock("fenced"));
    locks.put("write lock", client -> client.getReadWriteLock("write").writeLock());
    locks.forEach((name, lockOf) -> check(name + ": four threads lose no update", () -> {
      var threads = Executors.newCachedThreadPool();
      var results = new ArrayList<Future<?>>();
      for (var client : List.of(first, second, first, second))
        results.add(threads.submit(() -> {
          var lock = lockOf.apply(client);
          var counter = client.getAtomicLong("counter of " + name);
          for (int i = 0; i < 10; i++) {
            lock.lock();
            counter.set(counter.get() + 1);
            lock.unlock();
          }
        }));
      for (var result : results) await(result);
      equal(first.getAtomicLong("counter of " + name).get(), 40L);
    }));
    check("read locks are shared, and exclude a writer", () -> {
      RReadWriteLock lock = first.getReadWriteLock("shared"), other = second.getReadWriteLock("shared");
      equal(lock.readLock().tryLock() && other.readLock().tryLock(), true);
      other.readLock().unlock();
      equal(other.writeLock().tryLock(), false);
      lock.readLock().unlock();
      equal(other.writeLock().tryLock(), true);
      other.writeLock().unlock();
    });
    check("a lock's lease expires", () -> {
      first.getLock("leased").lock(500, MILLISECONDS);
      equal(second.getLock("leased").tryLock(WAIT_SECONDS, 1, SECONDS), true);
    });
    check("semaphore and latch", () -> {
      first.getCountDownLatch("latch").trySetCount(1);
      var opened = second.getCountDownLatch("latch").awaitAsync();
      var acquired = second.getSemaphore("permits").acquireAsync();
      equal(first.getSemaphore("permits").tryAcquire(), false);
      first.getSemaphore("permits").release();
      await(acquired);
      equal(opened.isDone(), false);
      first.getCountDownLatch("latch").countDown();
      await(opened);
    });
    check("rate limiter", () -> {
      first.getRateLimiter("rate").trySetRate(RateType.OVERALL, 3, Duration.ofHours(1));
      var granted = List.of(first, second, first, second).stream().map(client -> client.getRateLimiter("rate").tryAcquire());
      equal(granted.toList(), List.of(true, true, true, false));
    });
    check("blocking queue", () -> {
      var taken = second.getBlockingQueue("queue").takeAsync();
      first.getBlockingQueue("queue").addAll(List.of(1, 2, 3));
      equal(await(taken), 1);
      equal(second.getBlockingQueue("queue").poll(5), List.of(2, 3));
    });
    check("delayed queue", () -> {
      var delayed = first.getDelayedQueue(first.getBlockingQueue("due"));
      delayed.offer("late", 1, HOURS);
      delayed.offer("soon", 300, MILLISECONDS);
      equal(next(second.getBlockingQueue("due")), "soon");
      equal(delayed.readAll(), List.of("late"));
    });
    check("priority queue", () -> {
      first.getPriorityQueue("priority").addAll(List.of(3, 1, 2));
      equal(second.getPriorityQueue("priority").readAll(), List.of(1, 2, 3));
    });
    check("topic and reliable topic", () -> {
      var messages = new LinkedBlockingQueue<String>();
      second.getTopic("topic").addListener(String.class, (channel, text) -> messages.add(text));
      second.getReliableTopic("reliable").addListener(String.class, (channel, text) -> messages.add(text));
      equal(first.getTopic("topic").publish("one"), 1L);
      equal(next(messages), "one");
      equal(first.getReliableTopic("reliable").publish("two"), 1L);
      equal(next(messages), "two");
    });
    check("long adder", () -> {
      var adder = first.getLongAdder("adder");
      adder.add(2);
      second.getLongAdder("adder").add(3);
      equal(await(adder.sumAsync()), 5L);
    });
    check("executor service", () -> {
      second.getExecutorService("executor").registerWorkers(WorkerOptions.defaults());
      equal(await(first.getExecutorService("executor").submit(new Task())), 42);
    });
  }
}
