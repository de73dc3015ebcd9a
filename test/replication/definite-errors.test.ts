/** A definite error means that a write has no effect, on a virtual cluster. */
import t from 'tap';
import { slotOfEngineKey } from '../../src/storage/keyspace.ts';
import { Cluster } from '../support/cluster.ts';

const STEP_MS = 0.2;
const HUNG_MS = 20_000;
const BACKLOG = { bytes: 4096, waitMs: 200 };

async function stepUntil(cluster: Cluster, condition: () => boolean): Promise<void> {
  for (let ms = 0; !condition(); ms += STEP_MS) {
    if (ms > HUNG_MS) throw new Error('it never came about');
    await cluster.run(STEP_MS);
  }
}

/** d joins. @returns keys that have moved from c to d, at the moment when a and b have learned of that cutover. */
async function untilCutover(cluster: Cluster): Promise<string[]> {
  const keys = Array.from({ length: 500 }, (_, i) => `k${i}`);
  const placementAt = (name: string) => cluster.machine(name).parts!.coordinator.placement;
  const hasMoved = (key: string): boolean => {
    const slot = slotOfEngineKey(cluster.engineKey(key));
    const sets = [placementAt('a').previousOwners(slot) ?? [], placementAt('a').owners(slot)];
    return (
      sets
        .map((set) =>
          set
            .map(({ name }) => name)
            .toSorted()
            .join(''),
        )
        .join() === 'abc,abd'
    );
  };
  cluster.add('d');
  for (const name of ['a', 'b']) cluster.network.setDelay(name, 'd', [9, 9]);
  void cluster.start('d');
  for (;;) {
    const { epoch } = placementAt('a');
    await stepUntil(cluster, () => ['a', 'b'].every((name) => placementAt(name).epoch > epoch));
    const moved = keys.filter(hasMoved);
    if (moved.length > 0) return moved;
  }
}

t.test('a write that only a new owner has stored is indeterminate after its link breaks', async (t) => {
  const cluster = await Cluster.formed({
    delayMs: [1, 1],
    options: { diskBacklog: BACKLOG },
  });
  const [early, client] = [cluster.client('a'), cluster.client('c')];
  const [key, ...fillers] = await untilCutover(cluster);
  const { writeMs } = cluster.disk('a');
  for (const name of ['a', 'b']) cluster.disk(name).writeMs = [HUNG_MS, HUNG_MS];
  // The catch-up waits for these writes to commit, so d gets no vote.
  for (const filler of fillers.slice(0, 2)) void early.set(filler, 'x'.repeat(BACKLOG.bytes));
  const isFull = (name: string) => cluster.machine(name).parts!.replica.replier.backlog.isFull;
  await stepUntil(cluster, () => isFull('a') && isFull('b'));

  const writing = client.set(key!, 'v');
  await stepUntil(cluster, () => cluster.stored('d', key!) !== undefined);
  await cluster.run(3);
  cluster.cut('c', 'd');
  cluster.network.reset('c', 'd');
  t.matchStrict(await cluster.until(writing), { kind: 'error', definite: false });

  cluster.heal();
  for (const name of ['a', 'b']) cluster.disk(name).writeMs = writeMs;
  await cluster.eventually(() => cluster.stored('a', key!) !== undefined);
  t.strictSame(cluster.storedValues(key!, ['a', 'd']), ['v', 'v'], 'it takes effect');
});
