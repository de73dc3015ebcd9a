/** The library's calls that wait, on real nodes that run on a virtual clock. */
import t from 'tap';
import { waitArgumentOf } from '../../src/collections/wait-argument.ts';
import { COLLECTION_COMMANDS } from '../../src/ops/collections/all.ts';
import { BLOCK } from '../../src/wire/message-type.ts';
import { Cluster } from '../support/cluster.ts';
import { connected, outcome } from './on-cluster.ts';

const cluster = await Cluster.formed();
const kv = await connected(cluster, 'library', { db: 3, inFlightMax: 2 });
const see = (promise: Promise<unknown>) => outcome(cluster, promise);
const FOREVER = { waitMs: Infinity };

const waitersAt = (name: string) => cluster.machine(name).node?.host?.notify.blocking.counts.waiters ?? 0;
const waitingNode = () => cluster.names.find((name) => waitersAt(name) > 0);

/** The outcome of a call that is still waiting when `act` begins. */
async function after(waiting: Promise<unknown>, act: () => unknown): Promise<unknown> {
  waiting.catch(() => {});
  await cluster.eventually(() => waitingNode() !== undefined);
  await cluster.run(50);
  await act();
  return see(waiting);
}

t.test('the library knows which commands wait, and for how long', async (t) => {
  const waitIn = (line: string) => {
    const [name, ...args] = line.split(' ');
    return waitArgumentOf(
      name!,
      args.map((arg) => Buffer.from(arg)),
    );
  };
  for (const { name, wait } of COLLECTION_COMMANDS.values())
    t.equal(waitIn(`${name} block 1`) !== undefined, wait !== undefined, name);
  const cases = {
    'blpop 7 .5': 500,
    'bzmpop 0 1 7 min': Infinity,
    'blpop k -1': undefined,
    'xreadgroup GROUP block 7 NOACK BLOCK 9 STREAMS k >': 9,
    'xread STREAMS block 7': undefined,
  };
  for (const [line, waitMs] of Object.entries(cases)) t.equal(waitIn(line)?.waitMs, waitMs, line);
});

t.test('each call returns what is pushed, or nothing when its time is up', async (t) => {
  const push = () => kv.listPush('k', ['a', 'b']);
  const add = () => kv.sortedSetAdd('k', { a: 1, b: 2 });
  const cases: [(wait: { waitMs: number }) => Promise<unknown>, typeof push, unknown, unknown][] = [
    [(wait) => kv.listPop('k', wait), push, 'b', null],
    [(wait) => kv.listPopBuffer('k', { ...wait, end: 'left' }), push, Uint8Array.of(97), null],
    [(wait) => kv.listPopMany('k', 5, wait), push, ['b', 'a'], []],
    [(wait) => kv.listPopAny(['none', 'k'], wait), push, ['k', 'b'], null],
    [(wait) => kv.listMove('k', 'moved', 'left', 'left', wait), push, 'a', null],
    [(wait) => kv.sortedSetPop('k', { ...wait, reverse: true }), add, ['b', 2], null],
    [(wait) => kv.sortedSetPopMany('k', 1, wait), add, [['a', 1]], []],
    [({ waitMs }) => kv.command('BZPOPMIN', 'k', waitMs / 1000), add, ['k', 'a', 1], null],
  ];
  for (const [call, write, result, nothing] of cases) {
    t.strictSame(await see(call({ waitMs: 30 })), nothing, String(call));
    t.strictSame(await after(call({ waitMs: 9000 }), () => see(write())), result, String(call));
    await see(kv.delete('k'));
  }
  t.matchStrict(await see(kv.listPop('k', { waitMs: -1 })), /^BAD_REQUEST: waitMs must be/);
  t.matchStrict(await see(kv.command('BLPOP', 'k', 'soon')), /^BAD_REQUEST: timeout is not a float/);
  t.matchStrict(await see(kv.sortedSetPop('moved', FOREVER)), /^WRONG_TYPE: /);
  t.equal(await see(kv.transaction((tx) => tx.command('BLPOP', 'k', 0))), null);
});

t.test('waits outlast every timeout, keep their order, and delay no other call', async (t) => {
  const jobs = Array.from({ length: 4096 }, (_, i) => String(i));
  const popped = Promise.all(jobs.map(() => kv.listPop('k', { ...FOREVER, end: 'left' })));
  t.matchStrict(await see(kv.listPop('k', FOREVER)), /^BUSY: a client can have at most 4096/);
  await cluster.run(15_000);
  t.equal(await see(kv.listPush('k', jobs)), jobs.length);
  t.equal(String(await see(popped)), String(jobs));
});

t.test('an abort at any moment around a push loses no element', async (t) => {
  const seen = new Set<string>();
  for (let delayMs = 0; delayMs < 30; delayMs += 0.5) {
    const controller = new AbortController();
    const result = await after(kv.listPop('k', { ...FOREVER, signal: controller.signal }), () => {
      cluster.clock.setTimer(delayMs, () => controller.abort());
      return see(kv.listPush('k', 'job'));
    });
    seen.add(`${result}, left ${await see(kv.listPop('k'))}`);
  }
  t.strictSame([...seen].sort(), ['ABORTED: BRPOP was aborted, left job', 'job, left null']);
  t.matchStrict(await see(kv.listPop('k', { ...FOREVER, signal: AbortSignal.abort() })), /^ABORTED: /);
});

t.test('close ends the waits', async (t) => {
  const other = await connected(cluster, 'other');
  t.matchStrict(await after(other.listPop('k', FOREVER), () => see(other.close())), /^CLOSED: /);
  t.matchStrict(await see(other.listPop('k', FOREVER)), /^CLOSED: /);
  t.equal(waitingNode(), undefined);
});

t.test('without retries, a lost connection is reported as indeterminate', async (t) => {
  const other = await connected(cluster, 'other', { retries: 0 });
  const result = await after(other.listPop('k', FOREVER), () =>
    cluster.network.reset('other', waitingNode()!),
  );
  t.matchStrict(result, /^CONNECTION_LOST\?: /);
});

t.test('stream reads wait, and one from $ misses nothing while it reconnects', async (t) => {
  const producer = await connected(cluster, 'producer', { db: 3 });
  const add = (id: string) => see(producer.streamAdd('s', { n: id }, { id }));
  await see(kv.streamCreateGroup('s', 'g'));
  const taken = kv.streamReadGroup('s', { group: 'g', consumer: 'c' }, FOREVER);
  t.strictSame(await after(taken, () => add('1')), [{ id: '1-0', fields: { n: '1' } }]);
  const read = await after(kv.command('XREAD', 'BLOCK', 0, 'STREAMS', 's', '$'), async () => {
    for (const name of cluster.names) cluster.cut('library', name);
    cluster.network.reset('library', waitingNode()!);
    await add('2');
    cluster.heal();
  });
  t.strictSame(read, { s: [['2-0', ['n', '2']]] });
  t.strictSame(await see(kv.streamRead('s', { after: '$', waitMs: 30 })), []);
});

t.test('a node refuses a malformed wait', async (t) => {
  const client = cluster.client('a');
  for (const body of [
    {},
    { command: 'blpop' },
    { command: 'blpop', args: [] },
    { command: 'xread', args: [7] },
  ])
    t.matchStrict(await cluster.until(client.call(BLOCK, body)), { code: 'BAD_REQUEST' });
});

const FAULTS: Record<string, [fail: (name: string) => unknown, repair: (name: string) => unknown]> = {
  crashes: [(name) => cluster.crash(name), (name) => cluster.restart(name)],
  stops: [(name) => cluster.stop(name), (name) => cluster.restart(name)],
  freezes: [(name) => cluster.pause(name), (name) => cluster.resume(name)],
  'is cut off': [(name) => cluster.isolate(name), () => cluster.heal()],
};

for (const [fault, [fail, repair]] of Object.entries(FAULTS))
  t.test(`a wait continues elsewhere when its node ${fault}`, async (t) => {
    let failed = '';
    const result = await after(kv.listPop('k', FOREVER), async () => {
      failed = waitingNode()!;
      await fail(failed);
      await cluster.eventually(() => cluster.names.some((name) => name !== failed && waitersAt(name) > 0));
      await see(kv.listPush('k', fault));
    });
    t.equal(result, fault);
    await repair(failed);
    await cluster.linked();
    await cluster.eventually(() => waitingNode() === undefined);
  });
