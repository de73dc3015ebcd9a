/** Legal requests that ask much of a node. */
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../../src/client/index.ts';
import { encodeCommands } from '../../protocols/command-writer.ts';
import type { Clients } from './clients.ts';

export interface HeavyLoad {
  readonly prepare?: (clients: Clients) => Promise<unknown>;
  readonly run: (clients: Clients) => Promise<unknown>;
}

const MIB = 1024 * 1024;

function times<T>(count: number, make: (i: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

/** Stores `k0`, `k1` and so on. */
const values = (count: number, mib: number) => async (clients: Clients) => {
  for (let i = 0; i < count; i++) await clients.run([['SET', `k${i}`, 'x'.repeat(mib * MIB)]]);
};

async function largeHash(clients: Clients): Promise<void> {
  for (let part = 0; part < 20; part++)
    await clients.run([
      ['HSET', 'h', ...times(10_000, (i) => [`field:${part}:${i}`, 'v'.repeat(25)]).flat()],
    ]);
}

export const HEAVY_LOADS: Readonly<Record<string, HeavyLoad>> = {
  'http-pipeline': {
    prepare: values(1, 1),
    run: (clients) =>
      clients.http('POST', '/redis/pipeline', JSON.stringify(times(2000, () => ['GET', 'k0']))),
  },
  'http-batch': {
    prepare: values(1, 15),
    run: (clients) => clients.http('POST', '/v1/kv/batch', '{"op":"get","key":"k0"}\n'.repeat(16)),
  },
  subscribers: {
    prepare: (clients) => clients.runOnEach(200, [['SUBSCRIBE', 'c']]),
    run: (clients) => clients.run(times(4000, () => ['PUBLISH', 'c', 'x'.repeat(10_000)])),
  },
  'abandoned-gets': {
    prepare: values(40, 8),
    async run(clients) {
      const kv = await connect(clients.address, { inFlightMax: 4000 });
      const gets = Promise.allSettled(times(4000, (i) => kv.get(`k${i % 40}`).then(() => {})));
      await sleep(500);
      await Promise.all([kv.close(), gets]);
      for (let i = 0; i < 10; i++) await clients.run([['GET', `k${i}`]]);
    },
  },
  'keys-pattern': {
    prepare: (clients) => clients.run(times(300, (i) => ['SET', `${i}${'a'.repeat(8000)}`, '1'])),
    run: (clients) => clients.run([['KEYS', `*${'a'.repeat(4000)}b`]]),
  },
  'publish-patterns': {
    prepare: (clients) => clients.run([['PSUBSCRIBE', ...times(10_000, (i) => `*${'a'.repeat(245)}b${i}*`)]]),
    run: (clients) => clients.run([['PUBLISH', 'a'.repeat(1024), 'm']]),
  },
  hgetall: { prepare: largeHash, run: (clients) => clients.runOnEach(64, [['HGETALL', 'h']]) },
  'http-hashes': {
    prepare: largeHash,
    run: (clients) => Promise.all(times(32, () => clients.http('GET', '/v1/kv/h'))),
  },
  'unread-gets': {
    prepare: values(10, 8),
    async run(clients) {
      for (let i = 0; i < 32; i++)
        clients.open().write(encodeCommands(times(10, (key) => ['GET', `k${key}`])));
      await sleep(500);
      await clients.run([['GET', 'k0']]);
    },
  },
  mgets: {
    prepare: values(64, 1),
    run: (clients) => clients.runOnEach(16, [['MGET', ...times(64, (i) => `k${i}`)]]),
  },
  transactions: {
    prepare: values(4, 8),
    run: (clients) => clients.runOnEach(16, [['MULTI'], ...times(4, (i) => ['GET', `k${i}`]), ['EXEC']]),
  },
  scripts: {
    prepare: values(1, 8),
    run: (clients) => clients.runOnEach(64, [['EVAL', "return redis.call('GET', KEYS[1])", '1', 'k0']]),
  },
  uploads: {
    run(clients) {
      const value = Buffer.alloc(15 * MIB, 'x');
      return Promise.all(times(48, (i) => clients.http('PUT', `/v1/kv/k${i}?timeout=10s`, value)));
    },
  },
  'http-commands': {
    run: (clients) => clients.http('POST', '/redis/pipeline', `[${'["PING"],'.repeat(1_000_000)}["PING"]]`),
  },
};
