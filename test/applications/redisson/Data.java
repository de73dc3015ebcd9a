package applications;

import static applications.Checks.*;
import static java.util.concurrent.TimeUnit.*;

import java.util.*;
import java.util.stream.IntStream;
import org.redisson.api.*;
import org.redisson.api.geo.*;
import org.redisson.api.options.KeysScanOptions;
import org.redisson.client.codec.StringCodec;

/** Redisson's data structures, functions and key operations. */
final class Data {
  static void run(RedissonClient first, RedissonClient second) {
    var text = StringCodec.INSTANCE;
    check("HyperLogLog", () -> {
      first.getHyperLogLog("monday", text).addAll(new ArrayList<>(IntStream.range(0, 6000).boxed().toList()));
      var other = second.getHyperLogLog("tuesday", text);
      other.addAll(new ArrayList<>(IntStream.range(4000, 10000).boxed().toList()));
      long union = other.countWith("monday");
      equal(Math.abs(union - 10000) < 200, true);
      other.mergeWith("monday");
      equal(first.getHyperLogLog("tuesday").count(), union);
    });
    check("Bloom filter for a million elements", () -> {
      RBloomFilter<String> filter = first.getBloomFilter("million", text), other = second.getBloomFilter("million", text);
      equal(filter.tryInit(1_000_000, 0.01), true);
      for (int i = 0; i < 1000; i++) filter.add("one" + i);
      var many = IntStream.range(0, 20000).mapToObj(i -> "many" + i).toList();
      for (int at = 0; at < many.size(); at += 1000) filter.add(many.subList(at, at + 1000));
      equal(IntStream.range(0, 1000).allMatch(i -> other.contains("one" + i)), true);
      equal(other.contains(many.subList(0, 5000)), 5000L);
      equal(IntStream.range(0, 1000).filter(i -> other.contains("none" + i)).count() < 5, true);
      equal(Math.abs(other.count() - 21000) < 500, true);
    });
    check("geo", () -> {
      RGeo<String> map = first.getGeo("cities"), other = second.getGeo("cities");
      map.add(new GeoEntry(2.35, 48.86, "Paris"), new GeoEntry(4.35, 50.85, "Brussels"), new GeoEntry(12.5, 41.9, "Rome"));
      equal(Math.round(other.dist("Paris", "Brussels", GeoUnit.KILOMETERS)), 264L);
      equal(Math.round(other.pos("Rome").get("Rome").getLatitude() * 10), 419L);
      var near = GeoSearchArgs.from(5, 51).radius(500, GeoUnit.KILOMETERS).order(GeoOrder.ASC);
      equal(other.search(near), List.of("Brussels", "Paris"));
      equal(other.searchWithDistance(GeoSearchArgs.from("Rome").box(9, 9, GeoUnit.MILES)), Map.of("Rome", 0.0));
      equal(other.storeSearchTo("near", near), 2L);
    });
    check("sort", () -> {
      first.getList("ids", text).addAll(List.of("2", "10", "1"));
      first.getBuckets(text).set(Map.of("rank:1", "9", "rank:2", "8", "rank:10", "7"));
      var ids = second.getList("ids", text);
      equal(ids.readSort(SortOrder.ASC), List.of("1", "2", "10"));
      equal(ids.readSortAlpha(SortOrder.ASC), List.of("1", "10", "2"));
      equal(ids.readSort("rank:*", List.of("#", "rank:*"), SortOrder.ASC, 0, 1), List.of("10", "7"));
      equal(ids.sortTo("sorted", SortOrder.DESC), 3);
      equal(first.getList("sorted", text).readAll(), List.of("10", "2", "1"));
    });
    check("functions", () -> {
      RFunction functions = first.getFunction(text), other = second.getFunction(text);
      var code = "redis.register_function('add', function(keys, args) return redis.call('INCRBY', keys[1], args[1]) end)";
      functions.load("counters", code);
      equal(other.call(FunctionMode.WRITE, "add", FunctionResult.LONG, List.of("sum"), "5"), 5L);
      functions.loadAndReplace("counters", code.replace("INCRBY", "DECRBY"));
      equal(other.call(FunctionMode.WRITE, "add", FunctionResult.LONG, List.of("sum"), "1"), 4L);
      equal(other.list().get(0).getFunctions().get(0).getName(), "add");
      other.delete("counters");
      equal(functions.list(), List.of());
    });
    check("keys are listed and deleted by pattern", () -> {
      var batch = first.createBatch();
      for (int i = 0; i < 1200; i++) batch.getBucket("item:" + i).setAsync(i);
      batch.execute();
      var items = KeysScanOptions.defaults().pattern("item:*");
      equal(second.getKeys().getKeysStream(items).distinct().count(), 1200L);
      equal(second.getKeys().deleteByPattern("item:??*"), 1190L);
      equal(first.getKeys().getKeysStream(items).distinct().count(), 10L);
    });
    check("a batch deletes keys by pattern", () -> {
      first.getBuckets().set(Map.of("draft:1", 1, "draft:2", 2));
      var batch = second.createBatch();
      batch.getKeys().deleteByPatternAsync("draft:*");
      batch.execute();
      equal(first.getKeys().countExists("draft:1", "draft:2"), 0L);
    });
    check("Bloom filter", () -> {
      var filter = first.getBloomFilter("seen");
      filter.tryInit(10000, 0.01);
      filter.add("one");
      equal(second.getBloomFilter("seen").contains("one"), true);
      equal(second.getBloomFilter("seen").contains("two"), false);
    });
    check("multimap cache and time series", () -> {
      first.getSetMultimapCache("tags").putAll("key", List.of(1, 2));
      equal(first.getSetMultimapCache("tags").expireKey("key", 1, HOURS), true);
      equal(second.getSetMultimapCache("tags").getAll("key"), Set.of(1, 2));
      for (int time = 1; time <= 3; time++) first.getTimeSeries("series").add(time, "at " + time);
      equal(second.getTimeSeries("series").range(2, 3), List.of("at 2", "at 3"));
    });
    check("a transaction's writes appear when it commits", () -> {
      var transaction = first.createTransaction(TransactionOptions.defaults());
      transaction.getMap("accounts").put("ada", 1);
      transaction.getBucket("total").set(1);
      equal(second.getKeys().countExists("accounts", "total"), 0L);
      transaction.commit();
      equal(second.getKeys().countExists("accounts", "total"), 2L);
    });
  }
}
