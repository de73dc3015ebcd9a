/** The rate limiters of web frameworks and of Upstash, set up as their READMEs show. Instances on different nodes share one limit. */
import { once } from 'node:events';
import { createServer, type RequestListener, type ServerResponse } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import fastifyRateLimit from '@fastify/rate-limit';
import { Ratelimit } from '@upstash/ratelimit';
import { Redis as UpstashRedis } from '@upstash/redis';
import Fastify from 'fastify';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import t, { type Test } from 'tap';
import { formHttpCluster } from '../process/http-cluster.ts';
import { HOST } from '../process/ports.ts';

const LIMIT = 3;
const WINDOW_MS = 15 * 60_000;
/** Upstash's windows begin at multiples of their length. With this length, none ends during a test. */
const LONG_WINDOW_MS = 3650 * 86_400_000;
const LONG_WINDOW = `${LONG_WINDOW_MS} ms` as const;

t.test('rate limiters', async (t) => {
  const { cluster, urls } = await formHttpCluster(t);

  /** Asks the applications in turn, once more than the limit allows. */
  async function checkLimit(t: Test, apps: readonly string[], headerPrefix: string): Promise<void> {
    const responses: string[] = [];
    for (let i = 0; i <= LIMIT; i++) {
      const response = await fetch(apps[i % apps.length]!);
      await response.arrayBuffer();
      responses.push(`${response.status} ${response.headers.get(`${headerPrefix}-remaining`)}`);
      const resetS = Number(response.headers.get(`${headerPrefix}-reset`));
      t.ok(resetS > 0 && resetS <= WINDOW_MS / 1000 + 1, `the window ends in ${resetS} s`);
    }
    t.strictSame(responses, ['200 2', '200 1', '200 0', '429 0']);
  }

  await t.test('express-rate-limit with rate-limit-redis', async (t) => {
    const apps = await Promise.all(cluster.addresses.map((address) => serveExpress(t, address)));
    await checkLimit(t, apps, 'ratelimit');
  });

  await t.test('@fastify/rate-limit', async (t) => {
    const apps = await Promise.all(cluster.addresses.map((address) => serveFastify(t, address)));
    await checkLimit(t, apps, 'x-ratelimit');
  });

  const clients = urls.map((url) => new UpstashRedis({ url: `${url}/redis`, token: 'any' }));

  for (const algorithm of ['fixedWindow', 'slidingWindow', 'tokenBucket'] as const) {
    await t.test(`@upstash/ratelimit, ${algorithm}`, async (t) => {
      const limits = clients.map(
        (redis) => new Ratelimit({ redis, limiter: Ratelimit[algorithm](LIMIT, LONG_WINDOW, LIMIT) }),
      );
      const outcomes: string[] = [];
      for (let i = 0; i <= LIMIT; i++) {
        const { success, remaining } = await limits[i % limits.length]!.limit(algorithm);
        outcomes.push(`${success} ${remaining}`);
      }
      t.strictSame(outcomes, ['true 2', 'true 1', 'true 0', 'false 0']);
      t.equal((await limits[1]!.getRemaining(algorithm)).remaining, 0);
      await limits[0]!.resetUsedTokens(algorithm);
      t.equal((await limits[1]!.getRemaining(algorithm)).remaining, LIMIT);
    });
  }

  await t.test("@upstash/ratelimit's sliding window counts the previous window", async (t) => {
    const previous = Math.floor(Date.now() / LONG_WINDOW_MS) - 1;
    await clients[0]!.set(`@upstash/ratelimit:busy:${previous}`, 10 ** 12);
    const limit = new Ratelimit({ redis: clients[1]!, limiter: Ratelimit.slidingWindow(LIMIT, LONG_WINDOW) });
    t.equal((await limit.limit('busy')).success, false);
  });
});

interface ExpressApp extends RequestListener {
  use(middleware: (request: unknown, response: ServerResponse) => void): void;
}

/** Returns the application's URL. */
async function serveExpress(t: Test, address: string): Promise<string> {
  // Express has no types of its own, and those of its middleware need them.
  const require = createRequire(import.meta.url);
  const app = require('express')() as ExpressApp;
  const { rateLimit } = require('express-rate-limit');
  const { RedisStore } = require('rate-limit-redis');
  const client = createClient({ url: `redis://${address}` });
  await client.connect();
  t.teardown(() => client.destroy());
  const store = new RedisStore({ sendCommand: (...args: string[]) => client.sendCommand(args) });
  app.use(rateLimit({ windowMs: WINDOW_MS, max: LIMIT, standardHeaders: true, legacyHeaders: false, store }));
  app.use((_request, response) => response.end('hello'));
  const server = createServer(app).listen(0, HOST);
  await once(server, 'listening');
  t.teardown(() => server.close());
  return `http://${HOST}:${(server.address() as AddressInfo).port}`;
}

/** Returns the application's URL. */
async function serveFastify(t: Test, address: string): Promise<string> {
  const redis = new Redis(`redis://${address}`);
  t.teardown(() => redis.disconnect());
  const app = Fastify();
  t.teardown(() => app.close());
  await app.register(fastifyRateLimit, { max: LIMIT, timeWindow: WINDOW_MS, redis });
  app.get('/', async () => 'hello');
  return app.listen({ host: HOST, port: 0 });
}
