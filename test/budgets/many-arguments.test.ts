/** Requests count with the memory of their arguments and copies, and wait until there is room for it. */
import t from 'tap';
import { operandsOf } from '../../src/gateway/redis/execution/operands.ts';
import { packedField, UNPACKED_BYTES_MAX } from '../../src/ops/packed-arguments.ts';
import { PROGRAM_BYTES_MAX } from '../../src/transactions/program.ts';
import { RequestArguments } from '../../src/wire/resp/request-arguments.ts';
import { VirtualWorker } from '../support/virtual-worker.ts';
import { budgetRig, LIMIT, times, VALUE } from './rig.ts';

const rig = await budgetRig(['a'], { workLimits: { loopSteps: 10_000 } });
const { admin, cluster, memory } = rig;
const IDS = times(4000, (i) => `${1_000_000 + i}`);
const LONG_IDS = times(1300, (i) => `${i}`.padEnd(i < 1000 ? 1 : i, 'x'));

t.test('commands with many short arguments overdraw the budget by at most one', async (t) => {
  const { delayMs } = VirtualWorker;
  VirtualWorker.delayMs = 500;
  cluster.network.pieceBytesMax = 8192;
  const counters = cluster.machine('a').node!.host!.service.transactionCounters;
  const clients = await rig.flood(4, (i) => [['RPUSH', `l${i}`, ...IDS]]);
  await cluster.run(400);
  t.equal(counters.longRuns, 2);
  VirtualWorker.delayMs = delayMs;
  await rig.drain(clients, 1);
  t.strictSame(
    clients.flatMap(({ replies }) => replies),
    times(4, () => `:${IDS.length}`),
  );
});

t.test('the queue of a MULTI counts empty arguments', async (t) => {
  await admin.run('MULTI');
  await admin.run('RPUSH', 'l', ...times(2016, () => ''));
  t.ok(memory.ledger.receiving >= 2000 * 8);
  await admin.run('DISCARD');
  t.equal(memory.ledger.receiving, 0);
});

t.test('a large write waits while the copies of others fill the budget', async (t) => {
  memory.addRecords(LIMIT / 4);
  const clients = await rig.flood(1, () => [['SET', 'large', VALUE]]);
  await cluster.run(300);
  t.equal(await admin.run('EXISTS', 'large'), ':0');
  memory.addRecords(-LIMIT / 4);
  await rig.drain(clients, 1);
  t.strictSame(clients[0]!.replies, ['+OK']);
});

t.test('only arguments that are too large to forward are packed', async (t) => {
  const packedOf = (words: string[]) =>
    operandsOf(RequestArguments.of(words.map((word) => Buffer.from(word))), 0).packed;
  t.ok(UNPACKED_BYTES_MAX >= PROGRAM_BYTES_MAX);
  t.equal(packedOf(IDS), undefined);
  t.ok(packedOf(LONG_IDS));
  t.throws(() => packedField({ packed: { bytes: new Uint8Array(1), lengths: [1] } }), /malformed/);
});

t.test('packed arguments arrive whole and in order', async (t) => {
  t.equal(await admin.run('RPUSH', 'packed', ...LONG_IDS), `:${LONG_IDS.length}`);
  t.strictSame((await admin.run('LRANGE', 'packed', '0', '-1')).match(/\d+x+/g), LONG_IDS.slice(1000));
  await admin.run('MULTI');
  await admin.run('PFADD', 'sketch', ...LONG_IDS);
  await admin.run('EXEC');
  t.equal(await admin.run('PFADD', 'sketch', ...LONG_IDS.slice(-50)), ':0');
});
