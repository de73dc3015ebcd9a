/** Libraries that applications use on top of a Redis client, with their default settings: caches, sessions, rate limits and locks. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import KeyvRedis from '@keyv/redis';
import { createCache } from 'cache-manager';
import { RedisStore } from 'connect-redis';
import { Redis } from 'ioredis';
import { Keyv } from 'keyv';
import { RateLimiterRedis, RateLimiterRedisNonAtomic, type RateLimiterRes } from 'rate-limiter-flexible';
import { createClient } from 'redis';
import t, { type Test } from 'tap';
import { HOST } from '../process/ports.ts';
import { until } from '../process/program.ts';
import { startServers } from './servers.ts';

t.test('popular libraries', async (t) => {
  const { addresses } = await startServers(t);
  /** Of one server after the other. */
  let asked = 0;
  const nextUrl = (): string => `redis://${addresses[asked++ % addresses.length]}`;
  const open = (t: Test): Redis => {
    const client = new Redis(nextUrl());
    t.teardown(() => client.disconnect());
    return client;
  };

  /** A store for keyv, and the errors that it has reported: by default it throws none. */
  const openStore = (t: Test): { store: KeyvRedis<unknown>; errors: string[] } => {
    const store = new KeyvRedis(nextUrl());
    const errors: string[] = [];
    store.on('error', (error: Error) => errors.push(error.message));
    t.teardown(() => store.disconnect(true));
    return { store, errors };
  };

  await t.test('keyv with @keyv/redis', async (t) => {
    const { store, errors } = openStore(t);
    const cache = new Keyv({ store, namespace: 'keyv' });
    await cache.set('a', { text: 'é', list: [1, null] });
    await cache.set('b', 'short', 300);
    t.strictSame(await cache.get('a'), { text: 'é', list: [1, null] });
    t.strictSame(await cache.get(['a', 'none']), [{ text: 'é', list: [1, null] }, undefined]);
    t.strictSame([await cache.has('a'), await cache.has('none')], [true, false]);
    await until('what lives for a moment is gone', async () => (await cache.get('b')) === undefined);
    t.equal(await cache.delete('a'), true);
    t.equal(await cache.get('a'), undefined);
    for (const name of ['c', 'd']) await cache.set(name, name);
    await cache.clear();
    t.strictSame(await cache.get(['c', 'd']), [undefined, undefined]);
    await cache.setMany([
      { key: 'e', value: 1 },
      { key: 'f', value: 2, ttl: 600_000 },
    ]);
    t.strictSame(await cache.getMany(['e', 'f']), [1, 2]);
    t.strictSame(await cache.hasMany(['e', 'none', 'f']), [true, false, true]);
    t.equal(await cache.deleteMany(['e', 'f']), true);
    t.strictSame(await cache.getMany(['e', 'f']), [undefined, undefined]);
    t.strictSame(errors, []);
  });

  await t.test('cache-manager', async (t) => {
    const { store, errors } = openStore(t);
    const cache = createCache({ stores: [new Keyv({ store, namespace: 'cache' })] });
    let made = 0;
    const make = async () => ++made;
    t.strictSame([await cache.wrap('a', make, 60_000), await cache.wrap('a', make, 60_000)], [1, 1]);
    t.equal(await cache.get('a'), 1);
    const ttl = await cache.ttl('a');
    t.ok(ttl !== undefined && ttl > Date.now(), `it expires at ${ttl}`);
    t.equal(await cache.del('a'), true);
    t.equal(await cache.wrap('a', make), 2);
    await cache.mset([
      { key: 'b', value: 'B' },
      { key: 'c', value: 'C', ttl: 600_000 },
    ]);
    t.strictSame(await cache.mget(['b', 'c']), ['B', 'C']);
    await cache.mdel(['b', 'c']);
    t.strictSame((await cache.mget(['a', 'b', 'c'])).filter(Boolean), [2]);
    await cache.clear();
    t.notOk(await cache.get('a'));
    t.strictSame(errors, []);
  });

  await t.test('express-session with connect-redis, on two servers', async (t) => {
    const urls = [await serveSessions(t, nextUrl()), await serveSessions(t, nextUrl())];
    const first = await fetch(urls[0]!);
    const cookie = first.headers.get('set-cookie')!.split(';')[0]!;
    const visits = [await first.text()];
    for (const url of [urls[1]!, urls[0]!, `${urls[1]}/end`, urls[0]!])
      visits.push(await (await fetch(url, { headers: { cookie } })).text());
    t.strictSame(visits, ['1', '2', '3', 'bye', '1']);
  });

  await t.test('rate-limiter-flexible without scripts', async (t) => {
    const limits = addresses.map(
      () =>
        new RateLimiterRedisNonAtomic({
          storeClient: open(t),
          keyPrefix: 'limit',
          points: 3,
          duration: 60,
        }),
    );
    const left: unknown[] = [];
    // One after the other: it says of itself that it does not count exactly otherwise.
    for (let i = 0; i < 3; i++)
      left.push((await limits[i % limits.length]!.consume('somebody')).remainingPoints);
    t.strictSame(left, [2, 1, 0]);
    const refused = await limits[0]!.consume('somebody').catch((reason: unknown) => ({ reason }));
    t.matchStrict(refused, { reason: { remainingPoints: 0, consumedPoints: 4 } });
    const { consumedPoints, msBeforeNext } = (await limits[0]!.get('somebody')) as RateLimiterRes;
    t.equal(consumedPoints, 4);
    t.ok(msBeforeNext > 0 && msBeforeNext <= 60_000, `${msBeforeNext} ms are left`);
  });

  await t.test('rate-limiter-flexible with its script', async (t) => {
    const limits = addresses.map(
      () => new RateLimiterRedis({ storeClient: open(t), points: 3, duration: 600 }),
    );
    const left: number[] = [];
    for (let i = 0; i < 3; i++)
      left.push((await limits[i % limits.length]!.consume('somebody')).remainingPoints);
    t.strictSame(left, [2, 1, 0]);
    const refused = await limits[0]!.consume('somebody').catch((reason: unknown) => ({ reason }));
    t.matchStrict(refused, { reason: { remainingPoints: 0, consumedPoints: 4 } });
    const { consumedPoints, msBeforeNext } = (await limits[0]!.get('somebody')) as RateLimiterRes;
    t.equal(consumedPoints, 4);
    t.ok(msBeforeNext > 0 && msBeforeNext <= 600_000, `${msBeforeNext} ms are left`);
    t.equal(await limits[0]!.delete('somebody'), true);
    t.equal((await limits[0]!.consume('somebody', 2)).remainingPoints, 1);
  });

  await t.test('redlock', async (t) => {
    const Redlock = createRequire(import.meta.url)('redlock') as RedlockClass;
    const observer = open(t);
    const holder = new Redlock([open(t)]);
    const rival = new Redlock([open(t)], { retryCount: 0 });
    const errors: unknown[] = [];
    for (const redlock of [holder, rival]) redlock.on('clientError', (error) => errors.push(error));
    for (const resources of [['redlock:a'], ['redlock:b', 'redlock:c']]) {
      const last = resources.at(-1)!;
      const lock = await holder.lock(resources, 300_000);
      t.strictSame(
        await observer.mget(resources),
        resources.map(() => lock.value),
      );
      await t.rejects(rival.lock(last, 300_000), { name: 'LockError' });
      await lock.extend(900_000);
      t.ok((await observer.pttl(last)) > 300_000, 'the lock is extended');
      await lock.unlock();
      t.equal(await observer.exists(resources), 0);
      await (await rival.lock(last, 300_000)).unlock();
    }
    t.strictSame(errors, []);
  });

  await t.test('a lock is taken with SET NX PX, and released only by its holder', async (t) => {
    const clients = Array.from({ length: 6 }, () => open(t));
    const count = async (client: Redis, owner: number): Promise<void> => {
      for (let i = 0; i < 5; i++) {
        const token = `${owner}:${i}`;
        await until('it has the lock', async () => {
          return (await client.set('lock', token, 'PX', 30_000, 'NX')) === 'OK';
        });
        // Not one step: without the lock some would be lost.
        await client.set('counted', Number(await client.get('counted')) + 1);
        t.equal(await release(client, 'lock', token), true);
      }
    };
    await Promise.all(clients.map(count));
    t.equal(await clients[0]!.get('counted'), '30');
    await clients[0]!.set('lock', 'mine', 'PX', 30_000, 'NX');
    t.equal(await release(clients[1]!, 'lock', 'not mine'), false);
    t.equal(await clients[2]!.get('lock'), 'mine');
  });
});

/** The parts of redlock that the test uses; the package has no types. */
type RedlockClass = new (
  clients: Redis[],
  options?: { retryCount: number },
) => {
  lock(resources: string | string[], ttlMs: number): Promise<HeldLock>;
  on(event: 'clientError', listener: (error: Error) => void): void;
};

interface HeldLock {
  readonly value: string;
  extend(ttlMs: number): Promise<HeldLock>;
  unlock(): Promise<void>;
}

/** Deletes the lock only if it still holds this token. */
async function release(client: Redis, lock: string, token: string): Promise<boolean> {
  await client.watch(lock);
  if ((await client.get(lock)) === token) return (await client.multi().del(lock).exec()) !== null;
  await client.unwatch();
  return false;
}

type Middleware = (request: object, response: object, next: (error?: unknown) => void) => void;
interface Session {
  visits?: number;
  destroy(done: () => void): void;
}

/** A program that counts the visits of each browser, and forgets one that asks for `/end`. */
async function serveSessions(t: Test, url: string): Promise<string> {
  // Its types want those of express, which is not needed here.
  const require = createRequire(import.meta.url);
  const session = require('express-session') as (options: object) => Middleware;
  const client = createClient({ url });
  await client.connect();
  t.teardown(() => client.destroy());
  const options = { secret: 'for a test', resave: false, saveUninitialized: false };
  const middleware = session({ ...options, store: new RedisStore({ client }) });
  const server = createServer((request, response) => {
    middleware(request, response, (error) => {
      const { session } = request as unknown as { session: Session };
      if (error !== undefined) response.end(String(error));
      else if (request.url === '/end') session.destroy(() => response.end('bye'));
      else {
        session.visits = (session.visits ?? 0) + 1;
        response.end(String(session.visits));
      }
    });
  });
  server.listen(0, HOST);
  await once(server, 'listening');
  t.teardown(() => server.close());
  return `http://${HOST}:${(server.address() as AddressInfo).port}`;
}
