/** Long Redis requests take turns, or are refused as a whole. */

import t, { type Test } from 'tap';
import { RespClient } from '../../support/resp-client.ts';
import { formCluster, pipeline, sendAll, takePayloads } from './pubsub-rig.ts';

const LIMITS = { turnSteps: 40_000, atomicSteps: 2_000_000, longSteps: 2_000_000 };
const REFUSED = /^-(ERR|EXECABORT) .*exceeds the work limit of 2000000 steps/;
const letters = (count: number): string => 'a'.repeat(count);
const times = <T>(count: number, item: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => item(i));

for (const nodes of [['a'], ['a', 'b', 'c']])
  t.test(`a long script that only reads is answered after an INCR, on ${nodes.length} nodes`, async (t) => {
    const cluster = await formCluster({ nodes });
    const client = await RespClient.connect(cluster, 'a');
    await client.run('INCR', 'k');
    t.equal(await client.run('EVAL', "for i=1,3e6 do end return redis.call('GET',KEYS[1])", '1', 'k'), '"1"');
    t.ok(cluster.machine('a').node!.host!.service.work.counters.steps < 4e6, 'it runs once');
  });

t.test('a long script reads the newest value although the fast path had an older one', async (t) => {
  const cluster = await formCluster();
  const [a, b] = [await RespClient.connect(cluster, 'a'), await RespClient.connect(cluster, 'b')];
  await a.run('INCR', 'k');
  cluster.cut('a', 'b');
  await b.run('SET', 'k', 'new');
  t.equal(await a.run('EVAL', "for i=1,3e6 do end return redis.call('GET',KEYS[1])", '1', 'k'), '"new"');
});

t.test('under scaled limits', async (t) => {
  // An edit of a paged string is too cheap to be postponed.
  const cluster = await formCluster({ options: { workLimits: LIMITS, plainStringBytesMax: Infinity } });
  const { work, memory } = cluster.machine('a').node!.host!.service;
  const client = await RespClient.connect(cluster, 'a');
  const others: RespClient[] = [];
  for (let i = 0; i < 32; i++) others.push(await RespClient.connect(cluster, 'a'));
  const members = times(2000, (i) => `m${i}`).join(' ');
  await client.lines(
    `HSET h ${members}`,
    `SADD s ${members}`,
    `RPUSH l ${members} ${members} ${members}`,
    `SET b ${letters(100_000)}`,
  );

  async function fromAll(command: (i: number) => string | string[]): Promise<string[]> {
    for (const [i, other] of others.entries()) sendAll(other, [command(i)]);
    await cluster.eventually(() => others.every(({ replies }) => replies.length > 0));
    return others.map(({ replies }) => replies.pop()!);
  }

  /** Requires that the work succeeds, and that no turn takes more than half of it. */
  async function spread(t: Test, name: string, run: () => Promise<string[]>): Promise<string[]> {
    await cluster.run(100);
    Object.assign(work.counters, { steps: 0, turnStepsMax: 0 });
    const replies = await run();
    const { steps, turnStepsMax } = work.counters;
    t.strictSame(
      replies.filter((reply) => reply[0] === '-'),
      [],
      name,
    );
    t.ok(
      turnStepsMax < Math.min(steps / 2, 12 * LIMITS.turnSteps),
      `${name}: ${turnStepsMax} of ${steps} steps in one turn`,
    );
    t.strictSame([work.status().waiting, memory.ledger.kept], [0, 0]);
    return replies;
  }

  for (const line of [
    'HGETALL h',
    'HSCAN h 0 MATCH *x',
    'BITCOUNT b',
    'BITOP NOT d b',
    'LREM l 0 none',
    'SINTER s',
    'ZUNION 1 s',
    'SRANDMEMBER s -2000',
  ])
    await t.test(line, async (t) => {
      const [expected] = await client.lines(line);
      const replies = [
        ...(await spread(t, 'pipelined', () =>
          pipeline(
            cluster,
            client,
            times(32, () => line),
          ),
        )),
        ...(await spread(t, 'from many connections', () => fromAll(() => line))),
      ];
      if (!line.startsWith('SRAND')) t.ok(replies.every((reply) => reply === expected));
      const transaction = ['MULTI', 'SET done 1', ...times(400, () => line), 'EXEC', 'EXISTS done'];
      t.matchStrict((await pipeline(cluster, client, transaction)).slice(-2), [REFUSED, ':0']);
    });

  await t.test('a MULTI on one key past the limit changes nothing', async (t) => {
    const lines = ['MULTI', 'APPEND b x', ...times(50, () => 'BITCOUNT b'), 'EXEC', 'STRLEN b'];
    t.matchStrict((await pipeline(cluster, client, lines)).slice(-2), [REFUSED, ':100000']);
  });

  await t.test('a pipelined command past the limit of the event loop keeps its place', async (t) => {
    const lines = ['RPUSH p a', `RPUSH p${' b'.repeat(100_000)}`, 'RPUSH p c'];
    t.matchStrict(await pipeline(cluster, client, lines), [':1', ':100001', ':100002']);
  });

  await t.test('postponed writes take effect once and in order', async (t) => {
    await client.run('SET', 'w', letters(500_000));
    const lengths = await spread(t, 'pipelined', () =>
      pipeline(
        cluster,
        client,
        times(32, () => 'APPEND w x'),
      ),
    );
    lengths.push(...(await spread(t, 'from many connections', () => fromAll(() => 'APPEND w x'))).sort());
    t.strictSame(
      lengths,
      times(64, (i) => `:${500_001 + i}`),
    );
    const native = cluster.client('a');
    await cluster.until(native.connect());
    const append = (i: number) => native.append('w', `${i},`);
    await spread(t, 'native', async () =>
      (await cluster.until(Promise.all(times(32, append)))).map(({ kind }) => kind),
    );
    t.equal(await client.run('GETRANGE', 'w', '500064', '-1'), `"${times(32, (i) => `${i},`).join('')}"`);
  });

  await t.test('a postponed read does not see a later write', async (t) => {
    const lines = [...times(8, () => 'BITCOUNT b'), 'STRLEN b', 'DEL b'];
    t.strictSame(await pipeline(cluster, client, lines), [...times(8, () => ':300000'), ':100000', ':1']);
  });

  await t.test('long scripts that find undeclared keys all commit', async (t) => {
    const script = "for i=1,5e4 do end redis.call('INCR','x') return redis.call('INCR','y')";
    await spread(t, 'scripts', () => fromAll(() => ['EVAL', script, '0']));
    t.equal(await client.run('MGET', 'x', 'y'), '["32", "32"]');
  });

  await t.test('KEYS and SCAN pause between keys', async (t) => {
    await client.lines(...times(40, (i) => `SET ${letters(2000)}${i} 1`));
    for (const line of [`KEYS *${letters(500)}39*`, `SCAN 0 COUNT 1000 MATCH *${letters(500)}39*`])
      t.matchStrict(await spread(t, line.slice(0, 4), () => client.lines(line)), [/\["a+39"\]/]);
  });

  await t.test('commands without data pause their connection', async (t) => {
    for (const line of ['COMMAND DOCS', 'INFO server']) {
      const lines = times(8, () => line);
      await spread(t, line, () => pipeline(cluster, client, lines));
      await spread(t, `${line} in MULTI`, () => pipeline(cluster, client, ['MULTI', ...lines, 'EXEC']));
    }
    const lines = [`CONFIG GET${' *x*'.repeat(10_000)}`, `COMMAND INFO${' get'.repeat(10_000)}`];
    t.matchStrict(await client.lines(...lines), [REFUSED, REFUSED]);
  });

  await t.test('messages pause between patterns, and keep their order', async (t) => {
    const listeners = [others[0]!, await RespClient.connect(cluster, 'b')];
    const patterns = [...times(100, (i) => `*${letters(200)}${i}*`), '*'];
    for (const listener of listeners) sendAll(listener, [['PSUBSCRIBE', ...patterns]]);
    await cluster.eventually(() => listeners.every(({ replies }) => replies.length === patterns.length));
    const lines = [`PUBLISH ${letters(1024)} first`, 'PUBLISH c second'];
    t.strictSame(await spread(t, 'PUBLISH', () => pipeline(cluster, client, lines)), [':2', ':2']);
    await cluster.run(100);
    for (const listener of listeners)
      t.strictSame(takePayloads(listener).slice(patterns.length), ['first', 'second']);
  });

  await t.test('PUBSUB CHANNELS pauses between channels', async (t) => {
    await others[1]!.run('SUBSCRIBE', ...times(100, (i) => `${letters(1000)}${i}`));
    const replies = await spread(t, 'CHANNELS', () => client.lines(`PUBSUB CHANNELS *${letters(200)}99*`));
    t.matchStrict(replies, [/^\["a+99"\]$/]);
  });
});
