/** What bounds the memory of a large transaction. */
import t from 'tap';
import { Space } from '../../../src/storage/space/space.ts';
import { Registers, type StepOptions } from '../../../src/transactions/protocol/registers.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';
import { longRig } from '../long/rig.ts';
import { sessionOn } from '../rig.ts';
import { appendAll, largeCluster, numbered } from './rig.ts';

const MIB = 1024 * 1024;

t.test('a node that is short of memory runs large deletes until it is at its limit', async (t) => {
  const options = { replicas: 1, memoryLimitBytes: 104 * MIB, transactionLimits: { small: { keysMax: 2 } } };
  const cluster = await Cluster.formed({ nodes: ['a'], options });
  const client = await RespClient.connect(cluster, 'a');
  const use = async (mib: number) => {
    cluster.machine('a').memory.liveBytes = mib * MIB;
    await cluster.run(3500);
  };
  const onAll = (call: string) =>
    client.run('EVAL', `for i = 1, 40 do redis.call(${call}) end return 1`, '0');
  t.equal(await onAll("'set', 'k' .. i, i"), ':1');
  await use(101);
  t.matchStrict(await onAll("'del', 'k' .. i"), /^-OOM .* --max-memory$/);
  await use(99);
  const locks = t.capture(Steps.prototype, 'lock', Steps.prototype.lock);
  t.matchStrict(await onAll("'set', 'new' .. i, i"), /^-OOM node a is out of memory/);
  const forced = locks().filter(({ args }) => (args[2] as StepOptions).skipsRoomCheck);
  t.equal(forced.length, 0, 'no lock leaves a tombstone');
  t.equal(await client.run('EXISTS', 'k1', 'k40', 'new1'), ':2');
  t.equal(await onAll("'del', 'k' .. i"), ':1');
  t.equal(await client.run('EXISTS', 'k1', 'k40'), ':0');
});

t.test('scripts and MULTIs may change keys whose old values exceed what a request may hold', async (t) => {
  const sizes = { heldBytesMax: 20_000, copiedBytesMax: 50_000 };
  const cluster = await Cluster.formed({ options: { transactionLimits: { small: sizes, large: sizes } } });
  const client = await RespClient.connect(cluster, 'a');
  const keys = numbered('k', 30);
  // Keys with a TTL are locked before the run, and the others afterwards.
  const fill = () =>
    client.lines(...keys.map((key, i) => `SET ${key} ${key.padStart(9000, 'x')}${i % 2 ? ' EX 1000' : ''}`));
  await fill();
  await client.run('HSET', 'hash', 'padding', 'x'.repeat(3000), 'field', 'found');
  const script = `local ends = {}
    for i = 0, 29 do ends[i + 1] = redis.call('getrange', 'k' .. i, -1, -1) redis.call('del', 'k' .. i) end
    return table.concat(ends) .. redis.call('hget', 'hash', 'field')`;
  t.equal(await client.run('EVAL', script, '0'), `"${'0123456789'.repeat(3)}found"`);
  t.equal(await client.run('EXISTS', ...keys), ':0');
  await fill();
  const replies = await client.lines(
    'WATCH k28',
    'MULTI',
    ...keys.map((key) => `SET ${key} 1 XX KEEPTTL`),
    'EXEC',
  );
  t.equal(replies.at(-1), `[${keys.map(() => '+OK').join(', ')}]`);
  t.matchStrict(await client.lines('GET k29', 'TTL k29', 'TTL k28'), ['"1"', /^:(99\d|1000)$/, ':-1']);
});

t.test('few steps on large values are in flight at once', async (t) => {
  const small = await Cluster.formed({});
  const large = await largeCluster();
  t.teardown(patch(Registers.prototype, { storedBytesOf: () => 5 * MIB }));
  let [running, most] = [0, 0];
  for (const name of ['observe', 'lock', 'isLocked', 'release'] as const) {
    const step = Steps.prototype[name] as (...args: unknown[]) => Promise<unknown>;
    const counted = function (this: Steps, ...args: unknown[]) {
      most = Math.max(most, ++running);
      return step.apply(this, args).finally(() => running--);
    };
    t.teardown(patch(Steps.prototype, { [name]: counted }));
  }
  for (const [cluster, expected] of [
    [small, 3],
    [large, 1],
  ] as const) {
    most = 0;
    await cluster.until(appendAll(sessionOn(cluster, cluster.names[0]!), numbered('k', 20), 'x'));
    await cluster.run(500);
    t.equal(most, expected);
  }
});

t.test('the values of a script that sets many keys return in shared chunks', async (t) => {
  const { client } = await longRig(['a'], { replicas: 1 });
  const script = "for i = 1, 8400 do redis.call('set', 'k' .. i, string.rep(i, 200)) end return 1";
  t.equal(await client.run('EVAL', script, '0'), ':1');
  for (const i of [1, 8200, 8300, 8400]) t.equal(await client.run('GET', `k${i}`), `"${`${i}`.repeat(200)}"`);
});

t.test('values return from the worker as positions in a MULTI', async (t) => {
  const { client, pipeline } = await longRig(['a'], { replicas: 1 });
  // The later commands are in chunks that the threads share.
  const values = Array.from({ length: 8600 }, (_, i) => `${i}-`.repeat(i === 300 ? 2000 : 20));
  const keyOf = (i: number) => `k${i % 50 === 0 ? i : 1}`;
  const sets = values.map((value, i) => ['SET', keyOf(i), value, 'EX', `${1000 + i}`]);
  const replies = await pipeline([['MULTI'], ...sets, ['APPEND', 'k8500', '!'], ['INCR', 'k0'], ['EXEC']]);
  t.matchStrict(replies.at(-1), /^\[(\+OK, ){8600}:101, -ERR [^,]*]$/);
  for (const i of [0, 300, 350, 8550, 8599]) t.equal(await client.run('GET', keyOf(i)), `"${values[i]}"`);
  t.equal(await client.run('GET', 'k8500'), `"${values[8500]}!"`);
  t.matchStrict(await client.run('TTL', 'k8550'), /^:95[45]\d$/);
});

async function withDroppedValues(count: number, bytes: number) {
  const sizes = { heldBytesMax: 1000 };
  const options = { replicas: 1, transactionLimits: { small: sizes, large: sizes } };
  const cluster = await Cluster.formed({ nodes: ['a'], options });
  const client = await RespClient.connect(cluster, 'a');
  const keys = numbered('k', count);
  await client.lines(...keys.map((key) => `SETRANGE ${key} ${bytes - 1} x`));
  return { cluster, evaluate: (script: string) => client.run('EVAL', script, `${count}`, ...keys) };
}

t.test('on a full disk, a dropped value may be replaced by one that is no larger', async (t) => {
  const { cluster, evaluate } = await withDroppedValues(4, 2000);
  const space = cluster.machine('a').node!.space!;
  // The node's own monitors would take the report back.
  space.report = () => {};
  Space.prototype.report.call(space, 'disk', 'short');
  await cluster.run(1000);
  const setAll = (bytes: number) =>
    evaluate(`for _, key in ipairs(KEYS) do redis.call('set', key, string.rep('y', ${bytes})) end return 1`);
  t.matchStrict([await setAll(2001), await setAll(2000), await setAll(5)], [/^-OOM /, ':1', ':1']);
});
