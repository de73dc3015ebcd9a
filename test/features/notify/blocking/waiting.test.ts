/** Who is woken, in which order, and at what cost. */

import t from 'tap';
import { latin1Bytes } from '../../../../src/base/bytes.ts';
import { definite } from '../../../../src/base/errors.ts';
import { collectionFromJson } from '../../../../src/collections/json.ts';
import { Waiter } from '../../../../src/features/notify/blocking/waiter.ts';
import { clientMemoryLimit } from '../../../../src/scheduling/memory/ledger.ts';
import { packRecords } from '../../../../src/wire/backup-records.ts';
import type { Body } from '../../../../src/wire/body.ts';
import { AccessRig } from '../../../service/access/rig.ts';
import { hostOf, restoreStep } from '../../../support/sessions.ts';
import { sessionAt, WatchRecorder } from '../../../support/watch-recorder.ts';
import { Rig, textsOf, Waiting } from './rig.ts';

const rig = await Rig.formed({ options: { clientMemoryBytes: 6 * 1024 * 1024, pageBytes: 256 } });
const { cluster } = rig;
const GROUP = 'xgroup create p g $ mkstream';
const READ_GROUP = 'xreadgroup group g me count 1 block 0 streams p >';
t.beforeEach(() => rig.write('del p q r'));

/** Commands and replies are separated by commas. */
const CASES: [title: string, before: string, waiters: string, writes: string, replies: string][] = [
  ['arrival order', '', 'blpop p 0, brpop p 0, blpop p 0', 'rpush p 1 2', 'p 1, p 2, waiting'],
  [
    'arrival order across commands',
    '',
    'blpop q p 0, blpop p 0, blmove p r left left 0, blpop p p 0',
    'rpush p 1 2 3 4',
    'p 1, p 2, 3, p 4',
  ],
  ['counts', '', 'blmpop 0 1 p left count 2, blmpop 0 1 p right count 9', 'rpush p 1 2 3 4', 'p 1 2, p 4 3'],
  [
    'sorted sets',
    '',
    'bzpopmax p 0, bzpopmin q p 0, bzmpop 0 1 p min',
    'zadd p 1 x 2 y 3 z',
    'p z 3, p x 1, p y 2',
  ],
  ['key order', '', 'blpop p q 0, blpop q 0', 'multi, rpush q 1, rpush p 2, exec', 'p 2, q 1'],
  ['a chain of moves', '', 'blpop r 0, brpoplpush q r 0, brpoplpush p q 0', 'rpush p 1', 'r 1, 1, 1'],
  ['a rename', 'rpush q 1', 'blpop p 0', 'rename q p', 'p 1'],
  ['a push that its transaction deletes', '', 'blpop p 0', 'multi, rpush p 1, del p, exec', 'waiting'],
  ['the shortest timeout', 'rpush q 1', 'blpop p q 0.0001, blpop r 0.0001', '', 'q 1, nil'],
  ['a wrong type on arrival', 'set p x', 'blpop p 0, blpop q p 0', '', 'WRONG_TYPE, WRONG_TYPE'],
  ['a wrong type behind an element', 'set p x, rpush q 1', 'blpop q p 0', '', 'q 1'],
  [
    'a wrong type later',
    '',
    'blpop p q 0, blpop p 0, bzpopmin p 0',
    'zadd p 1 x 2 y, rpush q 1',
    'q 1, waiting, p x 1',
  ],
  ['a wrong destination', 'set q x', 'brpoplpush p q 0, blpop p 0', 'rpush p 1', 'WRONG_TYPE, p 1'],
  [
    'stream readers',
    'xadd p 1-1 f v',
    'xread block 0 streams p $, xread block 0 streams q p $ 1-1, xread block 0 streams p 5',
    'xadd p 2-1 f w',
    'p 2-1 f w, p 2-1 f w, waiting',
  ],
  [
    'several streams',
    'xadd p 1-1 f v, xadd q 1-1 f w',
    'xread block 0 streams p q 0 0',
    '',
    'p 1-1 f v q 1-1 f w',
  ],
  [
    'invalid ids',
    GROUP,
    'xread block 0 streams p x, xread block 0 streams p >',
    '',
    'BAD_REQUEST, BAD_REQUEST',
  ],
  ['a group', GROUP, `${READ_GROUP}, ${READ_GROUP}`, 'xadd p 1-1 f v', 'p 1-1 f v, waiting'],
  ['a rewound group', `xadd p 1-1 f v, ${GROUP}`, READ_GROUP, 'xgroup setid p g 0', 'p 1-1 f v'],
  ['a missing group', '', READ_GROUP, '', 'BAD_REQUEST'],
  ['a destroyed group', GROUP, READ_GROUP, 'xgroup destroy p g', 'BAD_REQUEST'],
  [
    'an overwritten stream',
    GROUP,
    `${READ_GROUP}, xread block 0 streams p $`,
    'set p x',
    'WRONG_TYPE, waiting',
  ],
];

for (const [title, ...columns] of CASES)
  t.test(title, async (t) => {
    const [before, waiters, writes, replies] = columns.map((text) => text.split(', ').filter(Boolean));
    for (const line of before!) await rig.write(line);
    const all = await rig.block(...waiters!);
    await rig.write(...writes!);
    t.strictSame(textsOf(all), replies);
    for (const each of all) each.cancel('gone');
  });

t.test('a waiter that has timed out or was cancelled takes nothing', async (t) => {
  const all = await rig.block('blpop p 0.05', 'blpop p 0', 'blpop p 0', 'blpop p 0', 'blpop p 1e9');
  all[1]!.cancel('timeout');
  all[2]!.cancel(definite('ABORTED', 'unblocked'));
  all[3]!.cancel('gone');
  await rig.write('rpush p 1 2');
  t.strictSame(textsOf(all), ['nil', 'nil', 'ABORTED', 'nil', 'p 1']);
  t.strictSame(await rig.read('lrange p 0 -1'), ['2']);
});

async function costOf(work: () => Promise<unknown>): Promise<{ reads: number; atomics: number }> {
  const before = await cluster.requests('a');
  await work();
  const after = await cluster.requests('a');
  return { reads: after.reads! - before.reads!, atomics: after.atomics! - before.atomics! };
}

t.test('an idle waiter costs nothing, and a repeated wait one read per key', async (t) => {
  const [waiter] = await rig.block('brpop p q 0');
  await cluster.run(3000);
  t.strictSame(await costOf(() => cluster.run(3000)), { reads: 0, atomics: 0 });
  waiter!.cancel('gone');
  t.strictSame(await costOf(() => cluster.until(rig.start('brpop p q 1').ended)), { reads: 2, atomics: 0 });
});

t.test('many waiters share a few batches on a paged list', async (t) => {
  const elements = Array.from({ length: 300 }, (_, i) => `element${i}`);
  const all = await rig.block(...elements.map(() => 'blpop p 0'));
  const { atomics } = await costOf(() => rig.write(`rpush p ${elements.join(' ')}`));
  t.strictSame(
    textsOf(all),
    elements.map((each) => `p ${each}`),
  );
  t.ok(atomics <= 6, `${atomics} batches`);
});

t.test('a watch and a wait on one key outlive each other', async (t) => {
  const session = sessionAt(cluster, 'a');
  const all = await rig.block('blpop p 0');
  hostOf(session)
    .notify.watch(session, { key: latin1Bytes('p') }, { onEvent: () => true, onEnd() {} })
    .close();
  await cluster.run(100);
  await rig.write('rpush p 1');
  t.strictSame(textsOf(all), ['p 1']);
  const recorder = new WatchRecorder(session, 'p');
  await cluster.run(3000);
  await rig.write('set p x');
  t.strictSame(recorder.values(), { p: 'x' });
});

t.test('a waiter stays in the database in which it began', async (t) => {
  const session = sessionAt(cluster, 'a');
  session.database = 3;
  const waiter = new Waiting(session, 'blpop p 0');
  session.database = 0;
  await rig.write('rpush p 0', 'select 3', 'rpush p 3', 'select 0');
  t.equal(waiter.text, 'p 3');
});

t.test('access is checked on arrival and while waiting', async (t) => {
  const secured = await AccessRig.formed();
  await secured.setUser('worker', 'on >secret ~p ~q +@all');
  const session = await secured.logIn('worker', 'secret');
  for (const line of ['blpop p r 0', 'blmpop 0 2 p r left', 'brpoplpush p r 0', 'xread block 0 streams r 0'])
    t.throws(() => new Waiting(session, line), { code: 'PERMISSION_DENIED' });
  const all = ['blpop p 0', 'brpop q 0', 'blmpop 0 1 p left'].map((line) => new Waiting(session, line));
  await secured.setUser('worker', 'resetkeys ~p -blpop');
  await secured.cluster.run(1500);
  t.strictSame(textsOf(all), ['PERMISSION_DENIED', 'PERMISSION_DENIED', 'waiting']);
});

t.test('a client that does not read its replies is passed over', async (t) => {
  const session = sessionAt(cluster, 'a');
  session.terms = session.terms.with({ account: rig.service().memory.open({ unsentBytesMax: 100_000 }) });
  session.account.setUnsent(100_000);
  const all = [new Waiting(session, 'blpop p 0'), rig.start('blpop p 0')];
  const element = 'e'.repeat(5000);
  await rig.write(`rpush p ${element}`);
  await cluster.run(2000);
  t.strictSame(textsOf(all), ['waiting', `p ${element}`]);
  session.account.close();
  await rig.write('rpush p 1');
  await cluster.run(1000);
  t.strictSame([all[0]!.text, await rig.read('lrange p 0 -1')], ['nil', ['1']]);
});

t.test('waiters are refused at their share of the memory, and free it', async (t) => {
  const [blocking, { memory }] = [rig.blocking(), rig.service()];
  const all: Waiting[] = [];
  t.throws(
    () => {
      while (all.length < 1000) all.push(rig.start(`blpop key${all.length} 0.2`));
    },
    { code: 'BUSY' },
  );
  t.equal(blocking.counts.waiters, all.length);
  await cluster.run(300);
  t.strictSame(
    [new Set(textsOf(all)), memory.ledger.blocked, blocking.counts.waiters],
    [new Set(['nil']), 0, 0],
  );
});

t.test('the waiters of the same queues pay for their lines once', async (t) => {
  const { memory } = rig.service();
  const all = await rig.block('brpop a b c d 0', 'xread block 0 streams e $');
  const first = memory.ledger.blocked;
  all.push(...(await rig.block('brpop a b c d 0')));
  const second = memory.ledger.blocked;
  t.ok(10_000 * (second - first) < clientMemoryLimit(512 * 2 ** 20) / 4, `${second - first} bytes`);
  all.push(...(await rig.block('brpop d c b a 0', 'xread block 0 streams e $')));
  t.ok(memory.ledger.blocked - second < 6500);
  for (const each of all) each.cancel('gone');
  await cluster.run(100);
  t.equal(memory.ledger.blocked, 0);
});

t.test('a line that only remembers a backlog holds no memory of the budget', async (t) => {
  await rig.write('rpush backlog 1 2');
  await cluster.until(rig.start('blpop backlog 0').ended);
  await cluster.run(1);
  t.equal(rig.service().memory.ledger.blocked, 0);
});

t.test('a push wakes one waiter at the same cost, however many wait', async (t) => {
  const own = await Rig.formed();
  const { attempt } = Waiter.prototype;
  const isIdle = Object.getOwnPropertyDescriptor(Waiter.prototype, 'isIdle')!;
  t.teardown(() => Object.defineProperties(Waiter.prototype, { isIdle, attempt: { value: attempt } }));
  let [looks, attempts] = [0, 0];
  Object.defineProperty(Waiter.prototype, 'isIdle', {
    get() {
      looks++;
      return isIdle.get!.call(this);
    },
  });
  Waiter.prototype.attempt = function (line) {
    attempts++;
    attempt.call(this, line);
  };
  const costs = [];
  for (const count of [30, 300]) {
    const all = await own.block(...Array<string>(count).fill('brpop a b c d 0'));
    [looks, attempts] = [0, 0];
    await own.write('lpush c job');
    costs.push({ attempts, hasFewLooks: looks < 20, served: textsOf(all).lastIndexOf('c job') });
    for (const each of all) each.cancel('gone');
  }
  t.strictSame(costs, Array(2).fill({ attempts: 1, hasFewLooks: true, served: 0 }));
});

t.test('a restore wakes a waiter', async (t) => {
  const own = await Rig.formed();
  const all = await own.block('blpop q 0');
  const restore = (body: Body) =>
    own.cluster.until(restoreStep(sessionAt(own.cluster, 'b'), { run: 'run', ...body }));
  const { version } = await restore({ step: 'inspect' });
  await restore({
    step: 'begin',
    version,
    backup: 'backup',
    prefix: latin1Bytes(''),
    blocks: 0,
    takenAtMs: 0,
  });
  const record = { key: latin1Bytes('q'), value: collectionFromJson('list', ['1', '2'], false), expiryMs: 0 };
  await restore({ step: 'write', block: 0, records: packRecords([record]) });
  await own.cluster.run(100);
  t.strictSame([textsOf(all), await own.read('lrange q 0 -1')], [['q 1'], ['2']]);
});
