/** Every kind of request that outgrows a small transaction, or an atomic operation, still completes. */
import t from 'tap';
import { TRANSACT } from '../../src/wire/message-type.ts';
import { budgetRig, LIMIT, times, type Words } from '../budgets/rig.ts';
import { encodeCommand } from '../support/resp-client.ts';
import { countersOn } from '../transactions/rig.ts';

const COUNT = 30;
const rig = await budgetRig(['a', 'b'], {
  transactionLimits: { small: { keysMax: 16, writtenBytesMax: 10_000 } },
  workLimits: { loopSteps: 60_000 },
  clientMemoryBytes: 64 * LIMIT,
});
const { cluster, admin } = rig;

async function pipeline(commands: readonly Words[]): Promise<string[]> {
  admin.replies.length = 0;
  admin.send(Buffer.concat(commands.map(encodeCommand)));
  await cluster.eventually(() => admin.replies.length === commands.length);
  return [...admin.replies];
}

const multi = async (commands: readonly Words[]) =>
  (await pipeline([['MULTI'], ...commands, ['EXEC']])).at(-1);
const setting = (prefix: string, from: number, to: number): Words => [
  'EVAL',
  `for i = ${from}, ${to} do redis.call('incr', '${prefix}' .. i) end`,
  '2',
  'p',
  'q',
];
const operationsOn = <K>(prefix: string, encode: (text: string) => K) =>
  times(COUNT, (i) => ({ op: 'set', key: encode(`${prefix}${i}`), value: encode('1') }));

const ROUTES: Record<string, (prefix: string) => Promise<unknown>> = {
  'a MULTI of SETs': (prefix) => multi(times(COUNT, (i) => ['SET', `${prefix}${i}`, '1'])),
  'a MULTI of scripts': (prefix) => multi(times(COUNT, (i) => setting(prefix, i, i))),
  'a script': (prefix) => admin.run(...setting(prefix, 0, COUNT - 1)),
  'one of several pipelined scripts': (prefix) =>
    pipeline([setting(prefix, 0, 1), setting(prefix, 2, COUNT - 3), setting(prefix, COUNT - 2, COUNT - 1)]),
  MSETNX: (prefix) => admin.run('MSETNX', ...times(COUNT, (i) => [`${prefix}${i}`, '1']).flat()),
  'POST /v1/txn': (prefix) =>
    cluster.until(rig.http('POST /v1/txn', JSON.stringify({ operations: operationsOn(prefix, String) }))),
  async TRANSACT(prefix) {
    const client = cluster.client('a');
    await cluster.until(client.connect());
    await cluster.until(
      client.call(TRANSACT, { operations: operationsOn(prefix, (text) => Buffer.from(text)) }),
    );
  },
};

for (const [name, send] of Object.entries(ROUTES))
  t.test(`${name} becomes large`, async (t) => {
    const before = countersOn(cluster, 'a').large;
    await send(name);
    const values = await admin.run('MGET', ...times(COUNT, (i) => `${name}${i}`));
    t.equal(values, `[${times(COUNT, () => '"1"').join(', ')}]`);
    t.equal(countersOn(cluster, 'a').large - before, 1);
  });

t.test('pipelined scripts that are small do not become large together', async (t) => {
  const before = countersOn(cluster, 'a').large;
  t.strictSame(new Set(await pipeline(times(COUNT, (i) => setting('each', i, i)))), new Set(['$-1']));
  t.equal(countersOn(cluster, 'a').large, before);
});

t.test('a long MULTI makes no small attempt', async (t) => {
  const before = countersOn(cluster, 'a').attempts;
  t.equal(await multi(times(2, (i) => ['SET', `long${i}`, 'x'.repeat(6000)])), '[+OK, +OK]');
  t.equal(countersOn(cluster, 'a').attempts - before, 1);
});

t.test('a long write to one key runs on the worker', async (t) => {
  const jobs = times(1000, (i) => `${i % 2}`.padEnd(1000, 'x'));
  const removal = ['LREM', 'jobs', '0', jobs[0]!];
  const length = ['LLEN', 'jobs'];
  const routes: [string, () => Promise<unknown>, unknown][] = [
    ['alone', () => admin.lines(removal.join(' '), 'LLEN jobs'), [':500', ':500']],
    ['in MULTI', () => multi([removal, length]), '[:500, :500]'],
  ];
  for (const [name, send, expected] of routes) {
    await admin.run('DEL', 'jobs');
    for (let at = 0; at < jobs.length; at += 50) await admin.run('RPUSH', 'jobs', ...jobs.slice(at, at + 50));
    const before = countersOn(cluster, 'a').longRuns;
    t.strictSame(await send(), expected, name);
    t.ok(countersOn(cluster, 'a').longRuns > before, name);
  }
});

t.test('the worker gets each command of a long MULTI as it was sent', async (t) => {
  // The values fill several shared buffers, and some have their own.
  const values = times(300, (i) => `${i}`.padEnd(i % 50 === 0 ? 5000 : 1000, '.'));
  const commands = values.flatMap((value, i): Words[] => [
    ['SET', `packed${i % 2}`, value],
    i % 100 === 0 ? ['EVAL', "return redis.call('get', KEYS[1])", '1', 'packed0'] : ['GET', `packed${i % 2}`],
  ]);
  const before = countersOn(cluster, 'a').longRuns;
  t.equal(await multi(commands), `[${values.map((value) => `+OK, "${value}"`).join(', ')}]`);
  t.ok(countersOn(cluster, 'a').longRuns > before);
});
