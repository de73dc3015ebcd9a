/** Commands on many keys: they are one piece of work, whatever the node has room for at a time. */
import t from 'tap';
import { definite, indefinite, type KvError } from '../../../src/base/errors.ts';
import { allOf, KeyWindow } from '../../../src/base/key-window.ts';
import { writeAll } from '../../../src/gateway/redis/execution/key-writes.ts';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

const KEYS = Array.from({ length: 40 }, (_, i) => `key${i}`);
const BUSY = definite('BUSY', 'no room; try again after a pause');

t.test('a command is not refused for its own load', async (t) => {
  const cluster = await Cluster.formed({ options: { requestsMax: 8 } });
  const client = await RespClient.connect(cluster, 'a');
  t.equal(await client.run('MSET', ...KEYS.flatMap((key) => [key, 'v'])), '+OK');
  t.equal(await client.run('EXISTS', ...KEYS), ':40');
  t.matchStrict(await client.run('MGET', ...KEYS), /^\["v"(, "v"){39}\]$/);
  t.equal(await client.run('DEL', ...KEYS), ':40');
});

t.test('MGET succeeds on a node that has room for one request', async (t) => {
  const cluster = await Cluster.formed({ options: { requestsMax: 1 } });
  const client = await RespClient.connect(cluster, 'a');
  t.equal(await client.run('SET', 'key1', 'v'), '+OK');
  t.equal((await client.run('MGET', ...KEYS)).split(', ').indexOf('"v"'), 1);
});

t.test('a partial failure reports how many keys are done and how many are unknown', async (t) => {
  const problems: Readonly<Record<string, KvError>> = {
    busy: BUSY,
    late: indefinite('QUORUM_TIMEOUT', 'out of time'),
  };
  const write = async (keys: readonly string[]): Promise<string> => {
    const run = async (key: string): Promise<boolean> => {
      const problem = problems[key];
      if (problem !== undefined) throw problem;
      return key === 'there';
    };
    try {
      return String(await writeAll(keys, run));
    } catch (error) {
      const { code, message, definite } = error as KvError;
      return `${code} ${message}${definite ? '' : '; open'}`;
    }
  };
  const busy = 'BUSY no room; try again after a pause';
  t.equal(await write(['there', 'none', 'there']), '2');
  t.equal(await write(['busy']), busy);
  t.equal(await write(['busy', 'busy']), `${busy} (0 of 2 keys done)`);
  t.equal(await write(['there', 'busy', 'there']), `${busy} (2 of 3 keys done); open`);
  t.equal(await write(['late', 'there']), 'QUORUM_TIMEOUT out of time (1 of 2 keys done, 1 unknown); open');
});

t.test('a key that is named very often is read once', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const client = await RespClient.connect(cluster, 'a');
  t.equal(await client.run('SET', 'k', 'x'.repeat(1_000_000)), '+OK');
  const reads = async () => ((await cluster.status('a')).requests as { reads: number }).reads;
  const before = await reads();
  t.equal(await client.run('EXISTS', ...Array<string>(3000).fill('k')), ':3000');
  t.equal((await reads()) - before, 1);
});

t.test('a command that has failed reads no further', async (t) => {
  let reads = 0;
  const keys = Array.from({ length: 10_000 }, (_, i) => i);
  const reading = allOf(keys, async (i) => {
    reads++;
    await new Promise((resolve) => setImmediate(resolve));
    if (i === 100) throw new Error('too much');
    return i;
  });
  await t.rejects(reading, { message: 'too much' });
  t.ok(reads < 300, `${reads} keys were read`);
});

t.test('MGET returns values of any size in order, also for repeated and missing keys', async (t) => {
  const cluster = await Cluster.formed();
  const client = await RespClient.connect(cluster, 'a');
  const sizes = [0, 3, 900, 70_000, 1, 40];
  const values = new Map(
    Array.from({ length: 300 }, (_, i) => [`k${i}`, `${i % 10}`.repeat(sizes[i < 12 ? i % 6 : i % 3]!)]),
  );
  t.equal(await client.run('MSET', ...[...values].flat()), '+OK');
  const keys = ['k3', 'missing', ...values.keys(), 'k3', 'k1'];
  const each: string[] = [];
  for (const key of keys) each.push(await client.run('GET', key));
  t.ok((await client.run('MGET', ...keys)) === `[${each.join(', ')}]`);
});

t.test('requests that end at once do not overflow the stack', async (t) => {
  let started = 0;
  const start = (): void => {
    started++;
    window.onDone();
  };
  const window = new KeyWindow({ count: 100_000, width: 4, stopsOnError: true, start });
  t.strictSame([await window.run(), started], [[], 100_000]);
});
