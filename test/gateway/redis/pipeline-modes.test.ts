/** Both pipeline modes on simulated nodes: what concurrent clients observe, what it costs, and what follows an unknown outcome. */
import t from 'tap';
import type { PipelineMode } from '../../../src/options/redis-modes.ts';
import { PIPELINE_MODES } from '../../../src/options/redis-modes.ts';
import { Cluster } from '../../support/cluster.ts';
import { longTest } from '../../support/long-test.ts';
import { RespClient } from '../../support/resp-client.ts';

const ABORTED = /^-ABORTED not executed, .* unknown$/;
const UNKNOWN = /^-QUORUM_TIMEOUT .*; it may have happened$/;
const ROUND_MS = 20;

/** Node d holds no data, so it asks other nodes for every read. */
function formCluster(redisPipeline: PipelineMode, delayMs: [number, number]): Promise<Cluster> {
  const optionsOf = (name: string) => ({ redisPipeline, weight: name === 'd' ? 0 : 1 });
  return Cluster.formed({ nodes: ['a', 'b', 'c', 'd'], delayMs, optionsOf });
}

function inline(commands: readonly string[]): string {
  return commands.map((command) => `${command}\r\n`).join('');
}

async function take(cluster: Cluster, client: RespClient, count: number): Promise<string[]> {
  await cluster.clock.runUntil(cluster.clock.monotonicMs() + 120_000, () => client.replies.length >= count);
  return client.replies.splice(0);
}

function pipeline(cluster: Cluster, client: RespClient, commands: readonly string[]): Promise<string[]> {
  client.send(inline(commands));
  return take(cluster, client, commands.length);
}

function times(count: number, command: (i: number) => string): string[] {
  return Array.from({ length: count }, (_, i) => command(i));
}

/** Reads `keys` in 40 pipelines, while another client sets x and then y to 1, 2, 3 … */
async function readWhileWritten(mode: PipelineMode, keys: readonly string[]): Promise<number[][]> {
  const cluster = await formCluster(mode, [0.1, 10]);
  const [writer, reader] = [await RespClient.connect(cluster, 'a'), await RespClient.connect(cluster, 'd')];
  await writer.lines('SET x 0', 'SET y 0');
  writer.send(inline(times(2000, (i) => `SET ${'xy'[i % 2]} ${1 + (i >> 1)}`)));
  const results: number[][] = [];
  for (let i = 0; i < 40; i++) {
    // In two writes, so that some reads arrive while others are in flight.
    reader.send(inline(keys.slice(0, 3).map((key) => `GET ${key}`)));
    await cluster.run(i % 10);
    reader.send(inline(keys.slice(3).map((key) => `GET ${key}`)));
    results.push((await take(cluster, reader, keys.length)).map((reply) => Number(JSON.parse(reply))));
  }
  return results;
}

function isSorted(values: readonly number[]): boolean {
  return values.every((value, i) => i === 0 || values[i - 1]! <= value);
}

/** The round trips between nodes that a pipeline takes. */
async function roundsOf(mode: PipelineMode, commands: readonly string[]): Promise<number> {
  const cluster = await formCluster(mode, [ROUND_MS / 2, ROUND_MS / 2]);
  const client = await RespClient.connect(cluster, 'a');
  await pipeline(
    cluster,
    client,
    times(50, (i) => `SET k${i} v`),
  );
  // Until the node knows how long its peers take, it repeats reads.
  await pipeline(
    cluster,
    client,
    times(200, (i) => `GET other${i}`),
  );
  // The pipeline arrives in one piece.
  cluster.network.pieceBytesMax = 0;
  const startMs = cluster.clock.monotonicMs();
  await pipeline(cluster, client, commands);
  return Math.round((cluster.clock.monotonicMs() - startMs) / ROUND_MS) - 1;
}

/** A client of node a, whose next write times out because the other replicas are paused until it has. */
async function withTimeout(mode: PipelineMode): Promise<{ cluster: Cluster; client: RespClient }> {
  const cluster = await Cluster.formed({ options: { redisPipeline: mode } });
  const client = await RespClient.connect(cluster, 'a');
  await pipeline(cluster, client, ['SET lock mine']);
  for (const name of ['b', 'c']) {
    cluster.pause(name);
    cluster.clock.setTimer(2015, () => cluster.resume(name));
  }
  return { cluster, client };
}

for (const mode of PIPELINE_MODES) {
  t.test(`${mode}: reads of one key never go back`, async (t) => {
    const results = await readWhileWritten(mode, [...'xxxxxxxx']);
    t.strictSame(
      results.filter((values) => !isSorted(values)),
      [],
    );
    t.ok(
      results.some((values) => values[0] !== values.at(-1)),
      'the key changed within a pipeline',
    );
  });

  t.test(`${mode}: 100 reads of one key take one round`, async (t) => {
    t.equal(
      await roundsOf(
        mode,
        times(100, (i) => (i % 2 === 0 ? 'GET k1' : 'STRLEN k1')),
      ),
      1,
    );
  });

  t.test(`${mode}: a lock is not released behind a write that timed out`, async (t) => {
    const { cluster, client } = await withTimeout(mode);
    // Separate writes: the node stops reading the socket at the second one that must wait.
    const commands = [
      'SET n 1',
      'GET n',
      'PING',
      ...times(3, () => `SET n ${'v'.repeat(60_000)}`),
      'DEL lock',
    ];
    for (const command of commands) {
      client.send(inline([command]));
      await cluster.run(10);
    }
    const replies = await take(cluster, client, commands.length);
    t.matchStrict(replies, [UNKNOWN, ABORTED, '+PONG', ABORTED, ABORTED, ABORTED, ABORTED]);
    await cluster.linked();
    t.strictSame(
      await client.lines('GET lock', 'DEL lock'),
      ['"mine"', ':1'],
      'the connection is usable again',
    );
  });

  t.test(`${mode}: an aborted EXEC ends its transaction, and an aborted WATCH fails the next`, async (t) => {
    const { cluster, client } = await withTimeout(mode);
    const replies = await pipeline(cluster, client, ['SET n 1', 'MULTI', 'DEL lock', 'EXEC', 'WATCH lock']);
    t.matchStrict(replies, [UNKNOWN, '+OK', '+QUEUED', /^-EXECABORT .* ABORTED/, ABORTED]);
    await cluster.linked();
    t.strictSame(await client.lines('MULTI', 'DEL lock', 'EXEC', 'GET lock'), [
      '+OK',
      '+QUEUED',
      '*-1',
      '"mine"',
    ]);
  });
}

t.test('a client that never stops sending gets its error, and its later commands run', async (t) => {
  const { cluster, client } = await withTimeout('strict');
  client.send('SET n 1\r\n');
  while (client.replies.length === 0 && cluster.clock.monotonicMs() < 60_000) {
    client.send('PING\r\n');
    await cluster.run(5);
  }
  t.matchStrict(client.replies[0], UNKNOWN);
  client.send('GET lock\r\n');
  await cluster.run(3000);
  t.equal(client.replies.at(-1), '"mine"');
});

longTest('strict: reads of two keys see the writes of another pipeline in order', async (t) => {
  const results = await readWhileWritten('strict', [...'yxyxxyxy']);
  // x and y are written in turn, so x ≥ y ≥ x − 1 at every instant.
  const isInOrder = (values: number[]) =>
    values.every((value, i) => values.slice(0, i).every((earlier, j) => value >= earlier - lag(j, i)));
  const lag = (earlier: number, later: number) => ('yxyxxyxy'[earlier]! < 'yxyxxyxy'[later]! ? 1 : 0);
  t.strictSame(
    results.filter((values) => !isInOrder(values)),
    [],
  );
  t.ok(
    results.some((values) => values[0] !== values.at(-1)),
    'the keys changed within a pipeline',
  );
});

t.test('strict: reads of 100 keys, half of them absent, take one round', async (t) => {
  t.equal(
    await roundsOf(
      'strict',
      times(100, (i) => `GET k${i}`),
    ),
    1,
  );
});

t.test('strict: reads are not refused because of their own load', async (t) => {
  const cluster = await Cluster.formed({ options: { redisPipeline: 'strict', requestsMax: 10 } });
  const client = await RespClient.connect(cluster, 'a');
  t.strictSame(
    new Set(
      await pipeline(
        cluster,
        client,
        times(100, (i) => `GET k${i}`),
      ),
    ),
    new Set(['$-1']),
  );
});

t.test('fenced: 100 deletes or conditional sets take the rounds of two', async (t) => {
  t.ok(
    (await roundsOf(
      'fenced',
      times(100, (i) => `DEL k${i}`),
    )) <= 4,
  );
  t.ok(
    (await roundsOf(
      'fenced',
      times(100, (i) => `SET k${i} v NX`),
    )) <= 4,
  );
});

t.test('QUORAL PIPELINE sets the mode of one connection until RESET', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const [client, other] = [await RespClient.connect(cluster, 'a'), await RespClient.connect(cluster, 'a')];
  t.strictSame(await client.lines('QUORAL PIPELINE', 'quoral pipeline Fenced'), ['"strict"', '+OK']);
  t.equal(await other.run('QUORAL', 'PIPELINE'), '"strict"');
  t.strictSame(
    await client.lines(
      'QUORAL PIPELINE x',
      'QUORAL PIPELINE fenced x',
      'QUORAL PIPELINE',
      'RESET',
      'QUORAL PIPELINE',
    ),
    ['-ERR syntax error', '-ERR syntax error', '"fenced"', '+RESET', '"strict"'],
  );
});

t.test('an error that quotes the wording of an unknown outcome aborts nothing', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const client = await RespClient.connect(cluster, 'a');
  cluster.network.pieceBytesMax = 0;
  // The commands on n keep those on k from sharing a batch.
  const commands = ['INCR n', 'EXPIRE k 1 "x; it may have happened"', 'INCR n', 'SET k v'];
  t.strictSame(await pipeline(cluster, client, commands), [
    ':1',
    '-ERR Unsupported option x; it may have happened',
    ':2',
    '+OK',
  ]);
});
