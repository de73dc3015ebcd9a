"""Both channel layers of channels_redis, each with two instances on different nodes."""
import asyncio
import sys

import redis
from channels.exceptions import ChannelFull
from channels_redis.core import RedisChannelLayer
from channels_redis.pubsub import RedisPubSubChannelLayer
from checks import check, equal

URLS = [f"redis://{address}" for address in sys.argv[1:]]
observer = redis.from_url(URLS[1])


def message(number):
    return {"type": "chat.message", "number": number}


async def receive(layer, channel, count=1):
    return [(await asyncio.wait_for(layer.receive(channel), 30))["number"] for _ in range(count)]


async def check_core_layer():
    first, second = (RedisChannelLayer(hosts=[url]) for url in URLS)

    with check("a waiting receiver gets messages in order"):
        channel = await second.new_channel()
        received = asyncio.create_task(receive(second, channel, 20))
        for number in range(20):
            await first.send(channel, message(number))
        equal(await received, list(range(20)))

    with check("group_send reaches the members on both instances"):
        members = [(layer, await layer.new_channel()) for layer in (first, second) * 10]
        for layer, channel in members:
            await layer.group_add("room", channel)
        await first.group_send("room", message(1))
        equal([await receive(*member) for member in members], [[1]] * 20)

    with check("group_discard removes one member"):
        await first.group_discard("room", members[1][1])
        await second.group_send("room", message(2))
        await first.send(members[1][1], message(3))
        equal([await receive(*member) for member in members[:2]], [[2], [3]])

    with check("group_send reaches 200 separate channels"):
        for number in range(200):
            await second.group_add("hall", f"worker{number}")
        await first.group_send("hall", message(4))
        equal([await receive(second, f"worker{number}") for number in (0, 199)], [[4], [4]])

    with check("a full channel refuses messages"):
        accepted = 0
        try:
            while accepted <= 100:
                await (first, second)[accepted % 2].send("tasks", message(accepted))
                accepted += 1
        except ChannelFull:
            pass
        equal(accepted, 100)

    with check("flush removes the layer's keys, and no others"):
        observer.set("other", 1)
        await second.close_pools()
        await first.flush()
        equal(observer.keys(), [b"other"])


async def check_pubsub_layer():
    first, second = (RedisPubSubChannelLayer(hosts=[url]) for url in URLS)

    async def has_subscribers(count):
        # The layer does not wait for the replies to SUBSCRIBE and UNSUBSCRIBE.
        while observer.pubsub_numsub("asgi__group__room")[0][1] != count:
            await asyncio.sleep(0.05)

    with check("pub/sub layer: group_send reaches both instances in order"):
        members = [(layer, await layer.new_channel()) for layer in (first, second)]
        for layer, channel in members:
            await layer.group_add("room", channel)
        await asyncio.wait_for(has_subscribers(2), 30)
        for number in range(20):
            await first.group_send("room", message(number))
        equal([await receive(*member, 20) for member in members], [list(range(20))] * 2)

    with check("pub/sub layer: flush unsubscribes"):
        await first.flush()
        await second.flush()
        await asyncio.wait_for(has_subscribers(0), 30)


asyncio.run(check_core_layer())
asyncio.run(check_pubsub_layer())
print("done")
