/** Listings in transactions are strictly serializable, and finish beside writers. */
import assert from 'node:assert/strict';
import t, { type Test } from 'tap';
import { definite } from '../../src/base/errors.ts';
import { CLAIMED_KEYS_MAX } from '../../src/base/limits.ts';
import { ClusterReads } from '../../src/features/listing/cluster-reads.ts';
import type { NodeOptions } from '../../src/node/options.ts';
import { Claims } from '../../src/transactions/contention/claims.ts';
import { JobListings } from '../../src/transactions/job-listings.ts';
import { SMALL_LIMITS } from '../../src/transactions/limits.ts';
import { ListedRange } from '../../src/transactions/listings/listed-range.ts';
import { Snapshot } from '../../src/transactions/snapshot.ts';
import { connected } from '../client/on-cluster.ts';
import { show } from '../clients/resp-reply.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { Cluster } from '../support/cluster.ts';
import { inLong } from '../support/long.ts';
import { RespClient, succeeded } from '../support/resp-client.ts';
import { countersOn } from './rig.ts';

const ROUNDS = inLong(20, 5);
const { validate } = JobListings.prototype;

async function start(options: Partial<NodeOptions> = {}) {
  const cluster = await Cluster.formed({ options });
  const connect = (node: string) => RespClient.connect(cluster, node);
  const [a, b, c] = [await connect('a'), await connect('b'), await connect('c')];
  await cluster.run(1000);
  return { cluster, connect, a, b, c };
}

/** Sends one command after another until the returned function is called. That resolves with their number, and fails on an error reply. */
function repeat(cluster: Cluster, client: RespClient, commandOf: (i: number) => string) {
  let isStopped = false;
  const ended = (async () => {
    let count = 0;
    while (!isStopped) {
      const reply = await client.ask(...commandOf(count++).split(' '));
      assert.notEqual(reply?.kind, 'error', JSON.stringify(reply));
    }
    return count;
  })();
  return () => {
    isStopped = true;
    return cluster.until(ended);
  };
}

/** Runs `action` before the next validation. @returns the results of all validations. */
function beforeValidation(t: Test, action: () => Promise<unknown>): boolean[] {
  const results: boolean[] = [];
  let hasRun = false;
  async function validateLater(this: JobListings) {
    if (!hasRun) {
      hasRun = true;
      await action();
    }
    results.push(await validate.call(this));
    return results.at(-1)!;
  }
  t.teardown(patch(JobListings.prototype, { validate: validateLater }));
  return results;
}

function withoutIndex(t: Test): void {
  t.teardown(
    patch(ClusterReads.prototype, { listRecords: () => Promise.reject(definite('SYNCING', 'no index')) }),
  );
}

const FINDS_NONE = {
  KEYS: "#redis.call('KEYS', ARGV[1]) == 0",
  SCAN: "#redis.call('SCAN', 0, 'MATCH', ARGV[1])[2] == 0",
  DBSIZE: "redis.call('DBSIZE') == 0",
  RANDOMKEY: "not redis.call('RANDOMKEY')",
};

/** The number of scripts that created their key, in each round. */
async function winners(condition: string, rounds: number): Promise<number[]> {
  const { cluster, connect, a, b, c } = await start();
  const clients = [a, b, c, await connect('a')];
  const script = `if ${condition} then redis.call('SET', ARGV[2], 1) return 1 end return 0`;
  const counts: number[] = [];
  for (let round = 0; round < rounds; round++) {
    const names = clients.map((_, i) => `p:${round}:${i}`);
    // Half of them declare their key.
    const keysOf = (i: number) => (i % 2 === 0 ? ['1', names[i]!] : ['0']);
    const replies = await cluster.until(
      Promise.all(clients.map((each, i) => each.ask('EVAL', script, ...keysOf(i), 'p:*', names[i]!))),
    );
    counts.push(replies.reduce((sum, reply) => sum + Number(show(reply!).slice(1)), 0));
    await a.run('DEL', ...names);
  }
  return counts;
}

for (const [command, condition] of Object.entries(FINDS_NONE))
  await t.test(`of the scripts that create a key if ${command} finds none, exactly one does`, async (t) => {
    t.strictSame(await winners(condition, ROUNDS), Array(ROUNDS).fill(1));
  });

await t.test('several scripts win without the validation', async (t) => {
  t.teardown(patch(JobListings.prototype, { validate: async () => true }));
  t.ok(Math.max(...(await winners(FINDS_NONE.KEYS, 3))) > 1);
});

for (const order of ['key', 'slot'])
  await t.test(`listings in ${order} order find exactly one name beside a RENAME`, async (t) => {
    const { cluster, a, b } = await start();
    if (order === 'slot') withoutIndex(t);
    await a.run('SET', 'p:0', 'v');
    const stop = repeat(cluster, b, (i) => `RENAME p:${i % 3} p:${(i + 1) % 3}`);
    for (let round = 0; round < ROUNDS; round++) {
      t.matchStrict(await a.run('KEYS', 'p:*'), /^\["p:\d"\]$/);
      const replies = await a.lines('MULTI', 'KEYS p:*', 'DBSIZE', 'SCAN 0', 'MGET p:0 p:1 p:2', 'EXEC');
      const [, name, values] =
        /^\[\["p:(\d)"\], :1, \["0", \["p:\1"\]\], \[(.*)\]\]$/.exec(replies.at(-1)!) ?? [];
      t.equal(values?.split(', ').indexOf('"v"'), Number(name), `${replies.at(-1)}`);
    }
    t.ok((await stop()) > ROUNDS, 'the renames go on');
  });

/** What happens between the two passes, and whether the first validation passes. */
const CHANGES: Record<string, readonly [lines: readonly string[], waitMs: number, isValid: boolean]> = {
  'a write outside the pattern': [['SET q 1', 'SET p:1x 1'], 0, true],
  'an expiry': [[], 3000, true],
  'a new key': [['SET p:3 1'], 0, false],
  'a delete': [['DEL p:1'], 0, false],
  'a key that goes and comes back': [['DEL p:1', 'SET p:1 1'], 0, false],
  'a key that comes and goes': [['SET p:3 1', 'DEL p:3'], 0, false],
  'a key that comes, goes and is collected': [['SET p:3 1', 'DEL p:3'], 40_000, false],
};

for (const order of inLong(['key', 'slot'], ['key']))
  for (const [change, [lines, waitMs, isValid]] of Object.entries(CHANGES))
    await t.test(
      `validation in ${order} order ${isValid ? 'passes' : 'fails'} after ${change}`,
      async (t) => {
        const { cluster, a, b } = await start({ tombstoneGraceMs: 15_000 });
        if (order === 'slot') withoutIndex(t);
        await a.lines('SET p:1 1', change === 'an expiry' ? 'SET p:2 1 PX 500' : 'SET p:2 1');
        const results = beforeValidation(t, async () => {
          for (const line of lines) await b.ask(...line.split(' '));
          await new Promise<void>((resolve) => cluster.clock.setTimer(waitMs, resolve));
          if (change.endsWith('collected')) t.equal(cluster.storedBytes('a', 'p:3'), undefined);
        });
        t.matchStrict(await a.run('KEYS', 'p:?'), /"p:2"/);
        t.strictSame(results, isValid ? [true] : [false, true]);
      },
    );

for (const order of ['key', 'slot'])
  await t.test(
    `a claim lets a lease be renewed, and validation in ${order} order passes after that`,
    async (t) => {
      const { cluster, a, b } = await start();
      if (order === 'slot') withoutIndex(t);
      const lease = await cluster.until((await connected(cluster)).lease({ ttlMs: 3000 }));
      await cluster.until(lease.set('p:lease', 'v'));
      const results: boolean[] = [];
      async function validateLater(this: JobListings) {
        if (results.length === 0) await b.ask('SET', 'p:other', '1');
        else await new Promise<void>((resolve) => cluster.clock.setTimer(4000, resolve));
        results.push(await validate.call(this));
        return results.at(-1)!;
      }
      t.teardown(patch(JobListings.prototype, { validate: validateLater }));
      t.matchStrict(await a.run('KEYS', 'p:*'), /"p:lease"/);
      t.strictSame([results, lease.signal.aborted], [[false, true], false]);
    },
  );

await t.test('a new epoch repeats a listing without a claim', async (t) => {
  const { cluster, a } = await start();
  await a.run('SET', 'p:1', '1');
  const { addStamps } = ListedRange.prototype;
  let pages = 0;
  t.teardown(
    patch(ListedRange.prototype, {
      addStamps(page) {
        if (!cluster.machine('a').parts!.transactions.claims.isEmpty) t.fail('a claim');
        return addStamps.call(this, { ...page, epoch: Math.min(++pages, 100) });
      },
    }),
  );
  t.equal(await a.run('KEYS', 'p:*'), '["p:1"]');
  t.ok(pages >= 100);
});

await t.test('KEYS ends with its client', async (t) => {
  const { cluster, a } = await start();
  let validations = 0;
  async function validateNever(this: JobListings) {
    validations++;
    await new Promise<void>((resolve) => cluster.clock.setTimer(500, resolve));
    return false;
  }
  t.teardown(patch(JobListings.prototype, { validate: validateNever }));
  void a.ask('KEYS', '*');
  await cluster.eventually(() => validations > 0);
  a.close();
  await cluster.run(10_000);
  t.ok(validations < 5, `${validations} validations`);
});

await t.test('claims of patterns that follow each other defer tombstone GC for a bounded time', async (t) => {
  const { cluster } = await start();
  const { claims } = cluster.machine('a').parts!.transactions;
  const defers: boolean[] = [];
  for (let i = 0; i < 20; i++) {
    claims.add('claim', [], [[0, Buffer.from('*')]]);
    defers.push(claims.defersCollection);
    await cluster.run(20_000);
  }
  t.strictSame([defers[0], defers.at(-1)], [true, false]);
});

await t.test('a listing finishes beside writers of every kind, and they go on', async (t) => {
  const { cluster, connect, a } = await start();
  const commands = [
    (i: number) => `SET p:ttl:${i % 50} 1 PX 20`,
    () => 'INCR p:counter',
    (i: number) => `MSETNX p:x${i % 20} 1 p:y${i % 20} 1`,
    () => "EVAL redis.call('INCR','p:undeclared') 2 q r",
    (i: number) => `HSETEX p:hash PX 30 FIELDS 1 f${i} v`,
    () => 'KEYS p:*',
  ];
  const stops = [];
  for (const [i, command] of commands.entries())
    stops.push(repeat(cluster, await connect('abc'[i % 3]!), command));
  await cluster.run(50);
  const purge =
    "for _, key in ipairs(redis.call('KEYS', 'p:*')) do redis.call('DEL', key) end return redis.call('KEYS', 'p:*')";
  for (let round = 0; round < ROUNDS; round++) {
    t.matchStrict(await a.run('KEYS', '*'), /^\[/);
    t.equal(await a.run('EVAL', purge, '0'), '[]');
  }
  for (const stop of stops) t.ok((await stop()) > ROUNDS);
});

await t.test('a listing finishes beside fields that keep expiring', async (t) => {
  const { cluster, a } = await start();
  const hashes = ['p:1', 'p:2', 'p:3'];
  const setting = (hash: string) =>
    Array.from({ length: 100 }, (_, i) => [
      'HSETEX',
      hash,
      'PX',
      `${2000 + 3 * i}`,
      'FIELDS',
      '1',
      `f${i}`,
      'v',
    ]);
  await cluster.until(a.pipeline(hashes.flatMap((hash) => [['HSET', hash, 'stays', 'v'], ...setting(hash)])));
  let validations = 0;
  // Every validation comes after the deadline of a further field.
  async function validateLater(this: JobListings) {
    await new Promise<void>((resolve) => cluster.clock.setTimer(validations++ === 0 ? 2000 : 10, resolve));
    return validate.call(this);
  }
  t.teardown(patch(JobListings.prototype, { validate: validateLater }));
  t.strictSame(JSON.parse(await a.run('KEYS', 'p:*')).sort(), hashes);
  t.ok(validations > 1 && validations <= 5, `${validations} validations`);
  t.not(succeeded(await a.run('HLEN', 'p:3')), ':1', 'before the last field has expired');
});

await t.test('a large transaction claims its patterns before its attempt', async (t) => {
  const { cluster, a, b } = await start({ transactionLimits: { small: { keysMax: 8 } } });
  await a.run('MSET', ...Array.from({ length: 30 }, (_, i) => [`p:${i}`, '1']).flat());
  const filling = countersOn(cluster, 'a').large;
  const stop = repeat(cluster, b, (i) => `SET p:new${i} 1`);
  const results = beforeValidation(t, async () => {});
  const purge = "for _, key in ipairs(redis.call('KEYS', 'p:*')) do redis.call('DEL', key) end";
  t.equal(await a.run('EVAL', `${purge} return redis.call('DBSIZE')`, '0'), ':0');
  await stop();
  t.strictSame([countersOn(cluster, 'a').large - filling, results.length <= 2], [1, true]);
});

await t.test(
  'a transaction whose listing never holds fails without effect, and ends its claim',
  async (t) => {
    const { a, b } = await start();
    t.teardown(patch(ListedRange.prototype, { addStamps: () => false }));
    const script = "redis.call('SET', KEYS[1], #redis.call('KEYS', 'p:*'))";
    t.matchStrict(await a.run('EVAL', script, '1', 'q'), /^-CONFLICT .*had no effect/);
    const held = t.capture(Claims.prototype, 'released', Claims.prototype.released);
    t.strictSame(await b.lines('GET q', 'SET p:1 1'), ['$-1', '+OK']);
    t.equal(held().length, 0);
  },
);

await t.test('a read-only MULTI fails if its keys are too many and keep changing', async (t) => {
  const { a } = await start({ transactionLimits: { small: { keysMax: 4 }, large: { keysMax: 8 } } });
  const keys = Array.from({ length: CLAIMED_KEYS_MAX + 1 }, (_, i) => `k${i}`).join(' ');
  const exec = async () => (await a.lines('MULTI', `EXISTS ${keys}`, 'EXEC')).at(-1);
  t.equal(await exec(), '[:0]', 'not while they rest');
  t.teardown(patch(Snapshot.prototype, { pass: async () => false }));
  t.matchStrict(await exec(), /^-EXECABORT .*at most 8 keys/);
});

await t.test('a read-only MULTI fails if its values are too large for a snapshot', async (t) => {
  const { a } = await start();
  await a.run('MSET', 'x', 'v'.repeat(600), 'y', 'v'.repeat(600));
  t.teardown(patch(SMALL_LIMITS, { copiedBytesMax: 1000 }));
  const replies = await a.lines('MULTI', 'STRLEN x', 'STRLEN y', 'EXEC');
  t.matchStrict(replies.at(-1), /^-EXECABORT .*more than 1000 bytes; split it/);
});
