"""redis-py's client-side cache on one node, with a writer on another."""
import sys
import time

from checks import check, equal
from redis import Redis
from redis.cache import CacheConfig


def connect(address, **options):
    return Redis.from_url(f"redis://{address}", protocol=3, decode_responses=True, **options)


def becomes(read, expected):
    deadline = time.monotonic() + 30
    while read() != expected and time.monotonic() < deadline:
        time.sleep(0.02)
    equal(read(), expected)


cached = connect(sys.argv[1], cache_config=CacheConfig())
beside = connect(sys.argv[1])
writer = connect(sys.argv[2])

with check("repeated reads come from the cache"):
    writer.set("price", "1")
    for _ in range(100):
        equal(cached.get("price"), "1")
    equal(beside.info("commandstats")["cmdstat_get"]["calls"], 1)

with check("a write through another node invalidates"):
    writer.set("price", "2")
    becomes(lambda: cached.get("price"), "2")

with check("the expiry of a key invalidates"):
    writer.set("offer", "open", ex=2)
    equal(cached.get("offer"), "open")
    becomes(lambda: cached.get("offer"), None)

with check("the expiry of a hash field invalidates"):
    writer.hset("session", mapping={"user": "7", "code": "1234"})
    equal(writer.hexpire("session", 2, "code"), [1])
    equal(cached.hgetall("session"), {"user": "7", "code": "1234"})
    becomes(lambda: cached.hgetall("session"), {"user": "7"})

with check("a conditional write and a conditional delete invalidate"):
    equal(writer.set("price", "3", ifeq="1"), None)
    equal(writer.set("price", "3", ifeq="2"), True)
    becomes(lambda: cached.get("price"), "3")
    equal(writer.delex("price", ifeq="3"), 1)
    becomes(lambda: cached.get("price"), None)

with check("a flush invalidates"):
    writer.flushall()
    becomes(lambda: cached.hgetall("session"), {})

print("done")
