/**
 * Under kills and partitions, no connected client keeps a stale value for longer than `cli/docs/tracking.md` states.
 *
 * Each round races reads, writes and a fault. It then reads the true values, and waits for the stated time while the fault lasts.
 */
import t from 'tap';
import { SeededRandom } from '../../../../src/base/seeded-random.ts';
import { Broadcasts } from '../../../../src/features/notify/tracking/broadcasts.ts';
import { KeyTable } from '../../../../src/features/notify/tracking/key-table.ts';
import { PendingRead } from '../../../../src/gateway/redis/clients/pending-read.ts';
import { formCluster } from '../../../gateway/redis/pubsub-rig.ts';
import { patch } from '../../../simulation/planted/planted-bug.ts';
import type { Cluster } from '../../../support/cluster.ts';
import { inFull } from '../../../support/long.ts';
import { RespClient } from '../../../support/resp-client.ts';
import { CachingClient, READ_FORMS } from './caching-client.ts';
import { send, tracking } from './rig.ts';

const STALE_MS_MAX = 8000;
const KEYS = Array.from({ length: 16 }, (_, i) => `k${i}`);
const STEPS = 30;

/** Node a has the caches, and node c always keeps its quorums. */
const FAULTS = {
  none: () => {},
  isolated: (cluster) => cluster.isolate('a'),
  killed: (cluster) => cluster.crash('b'),
  cut: (cluster) => cluster.cut('a', 'b'),
  paused: (cluster) => cluster.pause('b'),
  deaf: ({ names, network }) => {
    for (const name of names.slice(1)) network.cutOneWay(name, 'a');
  },
  reset: ({ names, network }) => {
    for (const name of names.slice(1)) network.reset(name, 'a');
  },
} satisfies Record<string, (cluster: Cluster) => void>;
type Fault = keyof typeof FAULTS;

class Run {
  readonly stale: string[] = [];
  /** Correct values that stayed in a cache throughout a wait. */
  kept = 0;
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  readonly #clients: readonly CachingClient[];
  #lastValue = 0;

  constructor(cluster: Cluster, clients: readonly CachingClient[]) {
    this.#cluster = cluster;
    this.#random = new SeededRandom(cluster.seed);
    this.#clients = clients;
  }

  async round(fault: Fault): Promise<void> {
    const cluster = this.#cluster;
    const writers = [await RespClient.connect(cluster, 'b'), await RespClient.connect(cluster, 'c')];
    const faultAt = STEPS / 2 + (this.#random.u32() % (STEPS / 3));
    for (let step = 0; step < STEPS; step++) {
      if (step === faultAt) FAULTS[fault](cluster);
      await this.#step(writers.filter(({ isClosed }) => !isClosed));
    }
    await this.#check(fault);
    cluster.heal();
    if (fault === 'paused') cluster.resume('b');
    if (fault === 'killed') await cluster.until(cluster.start('b'));
    await cluster.linked();
    await cluster.run(1000);
  }

  async #step(writers: readonly RespClient[]): Promise<void> {
    const [key, value] = [this.#pick(KEYS), ++this.#lastValue];
    const set = `SET ${key} ${value}`;
    const transaction = ['MULTI', set, `SET ${this.#pick(KEYS)} ${value}`, 'EXEC'];
    const lines = this.#pick([
      [set],
      [set],
      [`${set} PX 300`],
      [`APPEND ${key} +${value}`],
      [`DEL ${key}`],
      transaction,
    ]);
    if (value % 6 === 0) this.#pick(this.#clients).run(lines);
    else send(this.#pick(writers), lines);
    for (const client of this.#clients) {
      // A slow command holds back the reply of the read behind it.
      client.run(['INCR slow']);
      client.read(key, this.#pick(READ_FORMS));
    }
    await this.#cluster.run(this.#pick([2, 30, 80]));
  }

  async #check(fault: Fault): Promise<void> {
    const cluster = this.#cluster;
    const reader = await RespClient.connect(cluster, 'c');
    await reader.lines('HELLO 3');
    const readAll = () => reader.lines(...KEYS.map((key) => `GET ${key}`));
    const cached = this.#clients.flatMap((client) =>
      [...client.cache].map(([key, entry]) => ({ client, key, entry })),
    );
    const before = await readAll();
    await cluster.run(STALE_MS_MAX);
    const remaining = cached.filter(({ client, key, entry }) => client.cache.get(key) === entry);
    // A late delete can make a cached absence true again.
    const after = await readAll();
    for (const { client, key, entry } of remaining) {
      const truths = [before, after].map((values) => values[KEYS.indexOf(key)]!);
      if (truths.includes(entry.value)) this.kept++;
      else this.stale.push(`${fault}: mode "${client.mode}" has ${key} = ${entry.value}, not ${truths}`);
    }
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#random.u32() % items.length]!;
  }
}

async function simulate(seed: number, faults: readonly Fault[]): Promise<Run> {
  // The small budget leaves most keys to the subscription of their database.
  const cluster = await formCluster({
    seed,
    nodes: [...(seed % 2 === 0 ? 'abcde' : 'abc')],
    delayMs: [0.1, 4],
    optionsOf: (name) => (name === 'a' && seed % 3 === 2 ? { clientMemoryBytes: 400_000 } : {}),
  });
  const clients: CachingClient[] = [];
  for (const mode of ['', 'OPTIN', 'BCAST PREFIX k']) {
    const connection = await tracking(cluster, mode);
    // Only in this mode can a read end before a slow command ahead of it.
    if (seed % 2 === 0) await connection.lines('QUORAL PIPELINE FENCED');
    clients.push(new CachingClient(connection, mode));
  }
  const run = new Run(cluster, clients);
  for (const fault of faults) await run.round(fault);
  return run;
}

for (let seed = 1; seed <= inFull(30, 2); seed++) {
  const { stale, kept } = await simulate(seed, Object.keys(FAULTS) as Fault[]);
  t.strictSame(stale, [], `seed ${seed}: no value stays stale`);
  t.ok(kept >= 30, `seed ${seed}: the caches keep correct values (${kept})`);
}

const BUGS: readonly (readonly [name: string, fault: Fault, plant: () => () => void])[] = [
  ['the table ignores gaps', 'isolated', () => patch(KeyTable.prototype, { onGap() {} })],
  ['a failed check keeps the key', 'isolated', () => patch(KeyTable.prototype, { onUnchecked() {} })],
  ['broadcasts ignore gaps', 'deaf', () => patch(Broadcasts.prototype, { onGap() {} })],
  ['a report may overtake a reply', 'none', () => patch(PendingRead.prototype, { onReported() {} })],
  [
    'the reads of scripts are not tracked',
    'none',
    () => patch(PendingRead.prototype, { onTransaction() {} }),
  ],
];

for (const [name, fault, plant] of BUGS) {
  const remove = plant();
  let seed = 1;
  while (seed <= 20 && (await simulate(seed, [fault])).stale.length === 0) seed++;
  remove();
  t.ok(seed <= 20, `the checker notices if ${name} (seed ${seed})`);
}
