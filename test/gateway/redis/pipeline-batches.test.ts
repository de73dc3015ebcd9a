/** Pipelined commands on one key, on simulated nodes: how many atomic operations they take, and that each behaves as it would alone. */

import t from 'tap';
import { HeldCommands } from '../../../src/gateway/redis/pipeline/held-commands.ts';
import { KeyBatches } from '../../../src/gateway/redis/pipeline/key-batches.ts';
import type { NodeOptions } from '../../../src/node/options.ts';
import { PIPELINE_MODES } from '../../../src/options/redis-modes.ts';
import { Service } from '../../../src/service/service.ts';
import { Cluster } from '../../support/cluster.ts';
import { checkAtMost } from '../../support/cost-bounds.ts';
import { encodeCommand, RespClient } from '../../support/resp-client.ts';
import { SecuredRig } from './secured-rig.ts';

const ABORTED = /^-ABORTED not executed, .* unknown$/;
const UNKNOWN = /^-QUORUM_TIMEOUT .*; it may have happened$/;
const NOT_AN_INTEGER = '-ERR value is not an integer or out of range';

function times<T>(count: number, item: (i: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => item(i));
}

function send(client: RespClient, lines: readonly string[]): void {
  client.send(Buffer.concat(lines.map((line) => encodeCommand(line.split(' ')))));
}

/** A cluster on which a pipeline arrives in one piece, and a client of node a. */
async function formed(options: Partial<NodeOptions> = {}, nodes = ['a', 'b', 'c']) {
  const cluster = await Cluster.formed({ options, nodes, delayMs: [1, 3] });
  cluster.network.pieceBytesMax = 0;
  const client = await RespClient.connect(cluster, 'a');
  const take = async (count: number, from = client): Promise<string[]> => {
    await cluster.clock.runUntil(cluster.clock.monotonicMs() + 60_000, () => from.replies.length >= count);
    return from.replies.splice(0);
  };
  /** @returns the replies, and the atomic operations, plain writes and reads that node a has coordinated for them. */
  const run = async (lines: readonly string[], replyCount = lines.length) => {
    const before = await cluster.requests('a');
    send(client, lines);
    const replies = await take(replyCount);
    const after = await cluster.requests('a');
    const [atomics, writes, reads] = ['atomics', 'writes', 'reads'].map(
      (name) => after[name]! - before[name]!,
    );
    return { replies, atomics: atomics!, writes: writes!, reads: reads! };
  };
  return { cluster, client, take, run };
}

for (const redisPipeline of PIPELINE_MODES)
  t.test(redisPipeline, async (t) => {
    const { cluster, client, take, run } = await formed({ redisPipeline });

    t.test('100 appends are one atomic operation', async (t) => {
      t.matchStrict(await run(times(100, () => 'APPEND log x')), {
        replies: times(100, (i) => `:${i + 1}`),
        atomics: 1,
      });
    });

    t.test('a long pipeline takes one atomic operation per 128 commands', async (t) => {
      t.matchStrict(await run(times(1280, () => 'INCR long')), {
        replies: times(1280, (i) => `:${i + 1}`),
        atomics: 10,
      });
    });

    t.test('writes, reads and errors share a batch, and each error fails one command', async (t) => {
      const script = [
        ['HSET m f 1', ':1'],
        ['EXPIRE m 100', ':1'],
        ['HGET m f', '"1"'],
        ['RPUSH m x', /^-WRONGTYPE /],
        ['GET m', /^-WRONGTYPE /],
        ['EXPIRE m soon', NOT_AN_INTEGER],
        ['HINCRBY m f 2', ':3'],
        ['TTL m', ':100'],
        ['SET m text', '+OK'],
        ['INCR m', NOT_AN_INTEGER],
        ['MGET m', '["text"]'],
        ['SET m gone PXAT 1', '+OK'],
        ['EXISTS m', ':0'],
        ['RPUSH m a b c', ':3'],
        ['LTRIM m 1 -1', '+OK'],
        ['LRANGE m 0 -1', '["b", "c"]'],
      ] as const;
      t.matchStrict(await run(script.map(([line]) => line)), {
        replies: script.map(([, reply]) => reply),
        atomics: 1,
        writes: 0,
        reads: 0,
      });
    });

    t.test('interleaved keys are batched', async (t) => {
      const { replies, atomics } = await run(times(60, (i) => `INCR turn${i % 3}`));
      t.strictSame(
        replies,
        times(60, (i) => `:${Math.floor(i / 3) + 1}`),
      );
      checkAtMost(t, atomics, redisPipeline === 'fenced' ? 6 : 12, 'atomic operations');
    });

    t.test('a few plain writes and reads start no batch, and an explicit quorum joins none', async (t) => {
      t.matchStrict(await run(['SET p 1', 'SET p 2', 'GET p', 'SETEX p 9 3']), {
        atomics: 0,
        writes: 3,
        reads: 1,
      });
      t.matchStrict(await run(['INCR p', 'QUORAL SET p 7 W 3', 'INCR p', 'QUORAL GET p R 3']), {
        replies: [':4', '+OK', ':8', '"8"'],
        atomics: 2,
        writes: 1,
        reads: 1,
      });
      t.matchStrict(await run(['QUORAL LEVEL 3 3', 'INCR p', 'SET p 1', 'GET p', 'QUORAL LEVEL 0 0']), {
        atomics: 1,
        writes: 1,
        reads: 1,
      });
    });

    t.test('a batch runs in the database that was selected for it', async (t) => {
      const lines = ['SELECT 1', 'INCR d', 'INCR d', 'EXISTS d', 'SELECT 0', 'INCR d', 'GET d'];
      t.matchStrict(await run(lines), { replies: ['+OK', ':1', ':2', ':1', '+OK', ':1', '"1"'], atomics: 2 });
    });

    t.test('each command keeps its reply mode, protocol, statistics and slow log entry', async (t) => {
      await run(['CONFIG RESETSTAT', 'CONFIG SET slowlog-log-slower-than 0', 'SLOWLOG RESET']);
      const lines = [
        'CLIENT REPLY SKIP',
        'ZADD z 1.5 m',
        'ZSCORE z m',
        'INCR z',
        'HELLO 3',
        'ZADD z 2.5 m',
        'ZSCORE z m',
      ];
      t.matchStrict(await run(lines, 5), {
        replies: ['"1.5"', /^-WRONGTYPE/, /proto/, ':0', ',2.5'],
        atomics: 2,
      });
      const [stats, log] = (await run(['INFO commandstats stats', 'SLOWLOG GET 100', 'RESET'])).replies;
      for (const line of [
        /cmdstat_zadd:calls=2,/,
        /cmdstat_incr:calls=1,[^\\]*failed_calls=1/,
        /keyspace_hits:2\\/,
      ])
        t.matchStrict(stats, line);
      t.equal(log!.match(/"zadd", "z"/gi)?.length, 2);
    });

    t.test('a batch with an indeterminate outcome aborts the commands behind it', async (t) => {
      await run(['SET lock mine']);
      for (const name of ['b', 'c']) cluster.pause(name);
      // The key's previous operation was this node's, so the batch is proposed at once.
      send(client, ['APPEND log a', 'APPEND log b']);
      await cluster.run(10);
      send(client, ['APPEND log c', 'STRLEN log', 'DEL lock']);
      t.matchStrict(await take(5), [UNKNOWN, UNKNOWN, ABORTED, ABORTED, ABORTED]);
      for (const name of ['b', 'c']) cluster.resume(name);
      await cluster.linked();
      t.matchStrict((await run(['GET log', 'GET lock'])).replies, [/^"x{100}(ab)?"$/, '"mine"']);
    });
  });

t.test('only in fenced mode', async (t) => {
  const { cluster, run } = await formed({ redisPipeline: 'fenced' });

  t.test('after the first of eight SETs of one key, the others are one atomic operation', async (t) => {
    const sets = (count: number) => times(count, (i) => `SET run ${i}`);
    t.matchStrict(await run([...sets(8), 'GET run']), {
      replies: [...times(8, () => '+OK'), '"7"'],
      writes: 1,
      atomics: 1,
    });
    t.matchStrict(await run(sets(7)), { writes: 7, atomics: 0 }, 'seven are too few');
    const alternating = times(16, (i) => `SET run${i % 2} v`);
    t.matchStrict(await run(alternating), { writes: 16, atomics: 0 }, 'alternating keys');
    const reads = ['SET run 1', 'SET run 2', ...times(8, () => 'GET run')];
    t.matchStrict(await run(reads), { writes: 2, atomics: 0 }, 'reads do not count');
    const toOne = ['QUORAL LEVEL 1 1', ...sets(8), 'QUORAL LEVEL 0 0'];
    t.matchStrict(await run(toOne), { writes: 8, atomics: 0 }, 'W = 1');
  });

  t.test('a fence ends a batch', async (t) => {
    t.matchStrict(await run(['INCR f', 'INCR f', 'DEL f', 'INCR f', 'INCR f', 'SETNX f 0', 'INCR f']), {
      replies: [':1', ':2', ':1', ':1', ':2', ':0', ':3'],
      atomics: 5,
    });
  });

  t.test('commands held behind an indeterminate plain write are aborted', async (t) => {
    for (const name of ['b', 'c']) cluster.pause(name);
    t.matchStrict((await run(['SET lock 1', 'INCR lock', 'INCR lock'])).replies, [UNKNOWN, ABORTED, ABORTED]);
  });
});

t.test('after a definite failure of a batch, each command has the outcome that it has alone', async (t) => {
  const { cluster, run } = await formed();
  await run(['QUORAL LEVEL 1 1']);
  for (const name of ['b', 'c']) cluster.crash(name);
  await cluster.run(20);
  const unavailable = /^-QUORUM_UNAVAILABLE (?!.*may have happened)/;
  const lines = ['INCR k', 'SET k 5', 'EXPIRE k soon', 'INCR k', 'GET k'];
  t.matchStrict((await run(lines)).replies, [unavailable, '+OK', NOT_AN_INTEGER, unavailable, '"5"']);
});

t.test('a definite timeout fails only the first command of a batch', async (t) => {
  const { cluster, run } = await formed();
  for (const name of ['b', 'c']) {
    cluster.pause(name);
    cluster.clock.setTimer(2100, () => cluster.resume(name));
  }
  t.matchStrict((await run([...times(3, () => 'INCR k'), 'GET k'])).replies, [
    /^-QUORUM_TIMEOUT (?!.*may have happened)/,
    ':1',
    ':2',
    '"2"',
  ]);
});

t.test('limits split a batch instead of failing it', async (t) => {
  // Each APPEND copies a plain string.
  const { run } = await formed({ plainStringBytesMax: Infinity }, ['a']);
  const size = 3 * 1024 * 1024;
  await run([`SETRANGE big ${size - 1} x`]);
  const copies = await run(times(100, () => 'APPEND big x'));
  t.strictSame(
    copies.replies,
    times(100, (i) => `:${size + i + 1}`),
  );
  // Together they exceed a batch, and the second batch may be postponed once.
  t.ok(copies.atomics >= 2 && copies.atomics <= 3, `100 copies of 3 MB took ${copies.atomics} batches`);
  const { replies, atomics } = await run(times(30, () => `APPEND wide ${'v'.repeat(100_000)}`));
  t.strictSame(
    replies,
    times(30, (i) => `:${100_000 * (i + 1)}`),
  );
  t.ok(atomics >= 3 && atomics <= 8, `3 MB of requests took ${atomics} batches`);
});

t.test('batches are not refused because of their own load', async (t) => {
  const { run } = await formed({ requestsMax: 10 });
  t.strictSame(
    (await run(times(100, (i) => `INCR k${i >> 1}`))).replies,
    times(100, (i) => `:${1 + (i % 2)}`),
  );
});

t.test('held commands do not run once their connection is killed', async (t) => {
  const { cluster, client } = await formed({ redisPipeline: 'fenced' });
  const admin = await RespClient.connect(cluster, 'a');
  const id = (await client.run('CLIENT', 'ID')).slice(1);
  client.replies.length = 0;
  for (const name of ['b', 'c']) cluster.pause(name);
  send(client, ['SET k 1', 'INCR k', 'INCR k']);
  await cluster.run(20);
  t.equal(await admin.run('CLIENT', 'KILL', 'ID', id), ':1');
  for (const name of ['b', 'c']) cluster.resume(name);
  await cluster.run(200);
  t.equal(await admin.run('GET', 'k'), '"1"');
});

t.test('under overload, a batch waits for the commands that its connection has running', async (t) => {
  const { cluster, client, take } = await formed({ redisPipeline: 'fenced' });
  const commits = t.capture(KeyBatches.prototype, 'commit', KeyBatches.prototype.commit);
  // The overload begins once the parser has delivered the pipeline, and lasts.
  const holds = t.capture(HeldCommands.prototype, 'hold', HeldCommands.prototype.hold);
  t.intercept(Service.prototype, 'isOverloaded', { get: () => holds.calls.length === 2 });
  for (const name of ['b', 'c']) cluster.pause(name);
  send(client, ['SET other 1', 'INCR k', 'INCR k']);
  await cluster.run(20);
  t.strictSame([holds.calls.length, commits.calls.length], [2, 0]);
  for (const name of ['b', 'c']) cluster.resume(name);
  t.strictSame([await take(3), commits.calls.length], [['+OK', ':1', ':2'], 1]);
});

t.test('a client that half-closes gets every reply, also after an indeterminate outcome', async (t) => {
  const { cluster, client, take } = await formed({ redisPipeline: 'fenced' });
  for (const name of ['b', 'c']) cluster.pause(name);
  send(client, ['SET k 1', 'INCR k', 'DEL lock', 'PING', 'PING']);
  client.end();
  t.matchStrict(await take(5), [UNKNOWN, ABORTED, ...Array(3).fill(/^-CONNECTION_LOST/)]);
  await cluster.run(100);
  t.ok(client.isClosed);
});

t.test('one rule may grant the reads of a batch or a transaction, and another its writes', async (t) => {
  const rig = await SecuredRig.formed();
  const client = await rig.user('split', '%R~* %W~app:* +@all');
  const lines = ['APPEND app:k a', 'GET app:k'];
  t.strictSame(await rig.pipeline(client, ...lines), [':1', '"a"']);
  t.equal((await rig.pipeline(client, 'MULTI', ...lines, 'EXEC')).at(-1), '[:2, "aa"]');
  t.equal(await rig.admin.run('ACL', 'LOG'), '[]');
});

t.test('a denied command fails alone, and the rest of its batch runs', async (t) => {
  const rig = await SecuredRig.formed();
  const client = await rig.user('writer', '%W~k +@all -expire');
  const denied = /^-NOPERM /;
  t.matchStrict(await rig.pipeline(client, 'APPEND k a', 'APPEND k b', 'GET k', 'EXPIRE k 9', 'APPEND k c'), [
    ':1',
    ':2',
    denied,
    denied,
    ':3',
  ]);
});

t.test('pipelines on one key through all nodes apply each command once, in order', async (t) => {
  const { cluster, take } = await formed();
  // A full batch is larger than a forwarded operation may be.
  const [count, piece] = [600, 'v'.repeat(50)];
  const clients: RespClient[] = [];
  for (const name of cluster.names) clients.push(await RespClient.connect(cluster, name));
  for (const client of clients)
    send(
      client,
      times(count, () => `APPEND hot ${piece}`),
    );
  const all: number[] = [];
  for (const client of clients) {
    const positions = (await take(count, client)).map((reply) => Number(reply.slice(1)) / piece.length);
    t.ok(positions.every((position, i) => position > (positions[i - 1] ?? 0)));
    all.push(...positions);
  }
  t.strictSame(
    all.sort((a, b) => a - b),
    times(3 * count, (i) => i + 1),
  );
  let atomics = 0;
  for (const name of cluster.names) atomics += (await cluster.requests(name)).atomics!;
  t.ok(atomics <= 60, `${3 * count} commands took ${atomics} atomic operations`);
});
