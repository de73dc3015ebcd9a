/** A fault strikes at each step of a pop. The element is delivered or stays, and does both only in doubt. */
import t from 'tap';
import { RespClient } from '../../../support/resp-client.ts';
import { Rig, textsOf, type Waiting } from './rig.ts';

const DELAY_MS = 2;
/** Larger than a client's receipt. */
const ELEMENT = 'e'.repeat(2000);

interface Fault {
  strike(rig: Rig, waiter: Waiting): unknown;
  /** The counter that some step must raise. The others stay at 0. */
  readonly raises?: 'inDoubt' | 'returned';
  /** Other nodes finish a silent node's transaction, whose record is then missing. A receipt stays. */
  readonly raisesOnSeveralKeys?: 'inDoubt';
}

async function loseReplies({ cluster }: Rig, ms: number): Promise<void> {
  for (const peer of ['b', 'c']) cluster.network.cutOneWay(peer, 'a');
  await cluster.run(ms);
  cluster.heal();
  await cluster.linked();
}

const FAULTS: Record<string, Fault> = {
  'a cancellation': { strike: (_, waiter) => waiter.cancel('timeout') },
  'a disconnection': { strike: (_, waiter) => waiter.cancel('gone'), raises: 'returned' },
  'a brief loss of replies': { strike: (rig) => loseReplies(rig, 2200), raisesOnSeveralKeys: 'inDoubt' },
  'a long loss of replies': { strike: (rig) => loseReplies(rig, 7000), raises: 'inDoubt' },
  'a shutdown': {
    async strike({ cluster }) {
      await cluster.stop('a');
      await cluster.restart('a');
      await cluster.linked();
    },
  },
};

for (const [title, { strike, raises, raisesOnSeveralKeys = raises }] of Object.entries(FAULTS))
  for (const [earlierKeys, roundTrips] of [
    ['', 4],
    ['empty ', 8],
  ] as const)
    t.test(`${title} during BLPOP ${earlierKeys}key`, async (t) => {
      const rig = await Rig.formed({ delayMs: [DELAY_MS, DELAY_MS] });
      const raised = new Set<string>();
      for (let step = 0; step < 2 * roundTrips; step++) {
        await rig.cluster.run(2000);
        await rig.write(`rpush q${step} ${ELEMENT} next`);
        const { counts } = rig.blocking();
        const doubts = counts.inDoubt;
        const waiter = rig.start(`blpop ${earlierKeys}q${step} 0`);
        await rig.cluster.run((step + 0.5) * DELAY_MS);
        await strike(rig, waiter);
        await rig.cluster.until(waiter.ended);
        await rig.cluster.run(100);
        const found = [...waiter.text.split(' ').slice(1), ...(await rig.read(`lrange q${step} 0 -1`))];
        t.strictSame(
          counts.inDoubt > doubts ? [...new Set(found)] : found,
          [ELEMENT, 'next'],
          `step ${step}`,
        );
        for (const [name, count] of Object.entries(counts)) if (count > 0) raised.add(name);
      }
      const expected = earlierKeys === '' ? raises : raisesOnSeveralKeys;
      t.strictSame([...raised], expected === undefined ? [] : [expected]);
    });

t.test('members go back with their scores and the expiry of their key', async (t) => {
  const rig = await Rig.formed({ delayMs: [DELAY_MS, DELAY_MS] });
  await rig.write('zadd z 1 x 2 y', 'expire z 5');
  const waiter = rig.start('bzmpop 0 1 z max count 2');
  await rig.cluster.run(5 * DELAY_MS);
  waiter.cancel('gone');
  await rig.cluster.run(100);
  t.equal(rig.blocking().counts.returned, 1);
  t.strictSame(await rig.read('zrange z 0 -1 withscores'), ['x', '1', 'y', '2']);
  await rig.cluster.run(5000);
  t.strictSame(await rig.read('zrange z 0 -1'), []);
});

t.test('a node that stops without a quorum delivers its undecided pop', async (t) => {
  const rig = await Rig.formed({ delayMs: [DELAY_MS, DELAY_MS] });
  await rig.write('rpush q 1');
  const waiter = rig.start('blpop q 0');
  await rig.cluster.run(4.5 * DELAY_MS);
  for (const peer of ['b', 'c']) rig.cluster.network.cutOneWay(peer, 'a');
  await rig.cluster.stop('a');
  t.strictSame([waiter.text, await rig.read('lrange q 0 -1')], ['q 1', []]);
});

t.test('a wait outlasts a partition, and reports it only if it never saw its key', async (t) => {
  const rig = await Rig.formed();
  const all = await rig.block('blpop q 0', 'blpop q 8');
  rig.cluster.isolate('a');
  await rig.cluster.run(6000);
  all.push(...(await rig.block('blpop q 1', 'blpop q 0')));
  await rig.write('rpush q 1 2');
  await rig.cluster.run(15_000);
  rig.cluster.heal();
  await rig.cluster.until(all[3]!.ended);
  t.strictSame(textsOf(all), ['q 1', 'nil', 'QUORUM_UNAVAILABLE', 'q 2']);
  t.equal(all[2]!.error?.definite, true);
});

for (const command of ['brpop q 1', 'brpop empty q 1', 'brpoplpush q done 1'])
  t.test(`producers and consumers of all nodes make progress with ${command}`, async (t) => {
    const rig = await Rig.formed({ delayMs: [1, 4] });
    const { cluster } = rig;
    const endMs = cluster.clock.monotonicMs() + 1000;
    const pushed: string[] = [];
    const popped: string[] = [];
    const produce = async (node: string, id: number): Promise<number> => {
      const client = await RespClient.open(cluster, node);
      let count = 0;
      for (; cluster.clock.monotonicMs() < endMs; count++) {
        pushed.push(`${id}.${count}`);
        await client.ask('lpush', 'q', pushed.at(-1)!);
      }
      return count;
    };
    const consume = async (node: string): Promise<number> => {
      for (let count = 0; ; count++) {
        const text = await rig.start(command, node).ended;
        if (text === 'nil') return count;
        popped.push(text.split(' ').at(-1)!);
      }
    };
    const nodes = [...cluster.names, ...cluster.names];
    const counts = await cluster.until(Promise.all([...nodes.map(produce), ...nodes.map(consume)]));
    t.strictSame(popped.sort(), pushed.sort());
    t.ok(Math.min(...counts) >= 10, counts.join(' '));
  });

t.test('elements that cannot go back are counted', async (t) => {
  const rig = await Rig.formed({ delayMs: [DELAY_MS, DELAY_MS] });
  await rig.write('rpush q 1');
  const waiter = rig.start('blpop q 0');
  await rig.cluster.run(5.5 * DELAY_MS);
  waiter.cancel('gone');
  rig.cluster.pause('a');
  await rig.write('set q string');
  rig.cluster.resume('a');
  await rig.cluster.run(1000);
  const [blocking, { memory }] = [rig.blocking(), rig.service()];
  t.strictSame([blocking.counts.dropped, memory.ledger.blocked], [1, 0]);
});
