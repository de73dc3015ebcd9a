"""redis-py and valkey-glide in cluster mode. clients/failover/cluster-scenario.ts describes the output."""
import asyncio
import itertools
import sys
import time

from glide import ClusterScanCursor, GlideClusterClient, GlideClusterClientConfiguration, NodeAddress
from redis.cluster import ClusterNode, RedisCluster

NODES = [(host, int(port)) for host, port in (address.split(":") for address in sys.argv[1:])]


class RedisPy:
    name = "redis-py"

    def __init__(self):
        self.cluster = RedisCluster(
            startup_nodes=[ClusterNode(*node) for node in NODES], client_name=self.name, decode_responses=True
        )

    async def write(self, key, field):
        await asyncio.to_thread(self.cluster.hset, key, field, "1")

    async def list(self):
        # By default, redis-py sends DBSIZE to one master only.
        size = await asyncio.to_thread(self.cluster.dbsize, target_nodes=RedisCluster.PRIMARIES)
        return [size, *await asyncio.to_thread(list, self.cluster.scan_iter())]


class Glide:
    name = "glide"

    async def connect(self):
        addresses = [NodeAddress(*node) for node in NODES]
        self.cluster = await GlideClusterClient.create(GlideClusterClientConfiguration(addresses, client_name=self.name))
        return self

    async def write(self, key, field):
        await self.cluster.hset(key, {field: "1"})

    async def list(self):
        cursor, keys = ClusterScanCursor(), []
        while not cursor.is_finished():
            cursor, page = await self.cluster.scan(cursor)
            keys += [key.decode() for key in page]
        return [await self.cluster.dbsize(), *keys]


async def write(client):
    for n in itertools.count():
        try:
            await client.write(f"key:{n % 40}", f"{client.name}:{n}")
            print(client.name, "wrote", n, int(time.time() * 1000), flush=True)
        except Exception as error:
            print(client.name, "failed", repr(error), flush=True)
        await asyncio.sleep(0.1)


async def main():
    clients = [RedisPy(), await Glide().connect()]
    writers = [asyncio.create_task(write(client)) for client in clients]
    while await asyncio.to_thread(sys.stdin.readline):
        for client in clients:
            try:
                print(client.name, "listed", *await client.list(), flush=True)
            except Exception as error:
                print(client.name, "refused", repr(error), flush=True)
    for writer in writers:
        writer.cancel()


asyncio.run(main())
