import t from 'tap';
import { KeyBusy, KeyProblem } from '../../../../cli/transfer/migration/findings.ts';
import { redisProblem } from '../../../../cli/transfer/migration/key-refused.ts';
import { World } from './world.ts';

const KEY = { database: 0, name: 'k' };

t.test('a key that is busy during a comparison stays owned, so its delete carries over', async (t) => {
  const world = new World();
  const { source, target } = world;
  source.set(KEY, { text: 'a' });
  world.at(1000, () => {
    source.epoch++;
    source.onRequest = (request) => {
      if (request === 'read' && source.get(KEY)) throw new KeyBusy(1, { type: 'list', bytes: 1e7 });
    };
  });
  world.at(2000, () => source.delete(KEY));
  t.strictSame((await world.run(3000)).listed, {});
  t.equal(target.cells.size, 0);
});

t.test("the problem of a shard's key ends if the key is deleted during a gap", async (t) => {
  const world = new World();
  world.source.set(KEY, { text: 'a', isUnfit: true });
  world.at(1000, () => world.source.reset([]));
  t.strictSame((await world.run(2000, { isShard: true })).listed, {});
});

t.test('the cut-over waits for a source that fails to read a key for a while', async (t) => {
  const world = new World();
  const { source, target, clock } = world;
  world.at(990, () => source.set(KEY, { text: 'a' }));
  source.onRequest = () => {
    if (clock.monotonicMs() < 4000) throw new KeyProblem('source', 'BUSY');
  };
  t.strictSame((await world.run(1000)).listed, {});
  t.equal(target.get(KEY)?.content.text, 'a');
});

for (const [error, untilMs, listed, isStopped] of [
  ['NOPERM no access', Number.POSITIVE_INFINITY, { '0:k': 'source' }, false],
  ['NOPERM no access', 500, {}, false],
  ['BUSY with a script', Number.POSITIVE_INFINITY, { '0:k': 'source' }, true],
] as const)
  t.test(`the cut-over with a key that gets ${error} for ${untilMs} ms`, async (t) => {
    const world = new World();
    world.source.set(KEY, { text: 'a' });
    world.source.onRequest = () => {
      if (world.clock.monotonicMs() < untilMs) throw redisProblem('source', 'Redis', error);
    };
    const result = await world.run(1000);
    t.strictSame([result.listed, result.stopped !== undefined], [listed, isStopped]);
  });

t.test('a writer is reported although a long comparison has used up the quiet time', async (t) => {
  const world = new World();
  world.source.delayMsMax = 20;
  for (let i = 0; i < 200; i++) world.source.set({ database: 0, name: `${i}` }, { text: 'a' });
  const { clock, source } = world;
  let reads = 0;
  // The writer pauses until the comparison has reached the last key.
  source.onRequest = (request, { name }) => {
    if (request === 'read' && name === '199' && ++reads === 2)
      world.every(700, () => source.set(KEY, { text: `${clock.monotonicMs()}` }));
  };
  t.strictSame((await world.run(0)).listed, { '0:k': 'changing' });
});

t.test('the cut-over gives up if every comparison loses its connection', async (t) => {
  const world = new World();
  world.source.delayMsMax = 50;
  for (let i = 0; i < 200; i++) world.source.set({ database: 0, name: `${i}` }, { text: 'a' });
  world.every(2000, () => world.source.epoch++);
  t.ok((await world.run(0)).stopped?.includes('the connection to the source broke'));
});

const COPIES = 120;

function fill({ source }: World, prefix = '', expiry = {}): void {
  for (let i = 0; i < COPIES; i++) source.set({ database: 0, name: `${prefix}${i}` }, { text: 'a' }, expiry);
}

const LOSSES: Readonly<Record<string, (world: World) => void>> = {
  'on an open connection': ({ source }) => source.reset([]),
  'while it is disconnected, and gets as many others': (world) => {
    world.source.epoch++;
    world.source.reset([]);
    fill(world, 'other');
  },
  'in the middle of a round': (world) => {
    const { source } = world;
    fill(world);
    source.onRequest = () => source.reset([]);
  },
};

for (const [name, lose] of Object.entries(LOSSES))
  t.test(`the copies are kept if the source loses its keys ${name}`, async (t) => {
    const world = new World();
    fill(world);
    world.at(2000, () => lose(world));
    t.ok((await world.run(4000)).stopped?.includes('the source has lost 120 of 120 copied keys'));
    t.equal(world.target.cells.size, COPIES);
  });

const REMOVALS: typeof LOSSES = {
  'deletes by name': ({ source }) => {
    for (const { key } of source.cells.values()) source.delete(key);
  },
  SWAPDB: ({ source }) => source.swap(),
  'a flush of half the keys': ({ source }) => source.reset([...source.cells.values()].slice(COPIES / 2)),
  'hashes that lose their last fields during a gap': (world) => {
    for (const { key } of [...world.source.cells.values()])
      world.source.set(key, { text: 'a', deadlines: [3000] });
    world.at(999, () => world.source.epoch++);
  },
  'expiries during a gap': (world) => {
    fill(world, '', { endsAtMs: 3000 });
    world.at(999, () => world.source.epoch++);
  },
};

for (const [name, remove] of Object.entries(REMOVALS))
  t.test(`the run follows ${name}`, async (t) => {
    const world = new World();
    fill(world);
    world.at(2000, () => remove(world));
    t.equal((await world.run(4000)).stopped, undefined);
    t.strictSame([...world.target.cells.keys()].sort(), [...world.source.cells.keys()].sort());
  });

const IMPATIENT = { finishTimeoutMs: 2000 };
/** A field expires every 400 ms, until after the cut-over would have given up. */
const LAPSING = { text: 'a', deadlines: Array.from({ length: 22 }, (_, i) => 400 * i) };

for (const skewMs of [-1900, 1900])
  t.test(`expiring fields are no writes on either side, with a skew of ${skewMs} ms`, async (t) => {
    const world = new World();
    const { source, target } = world;
    const [changed, deleted] = [
      { database: 0, name: 'changed' },
      { database: 0, name: 'deleted' },
    ];
    let writes = 0;
    [target.replaces, target.skewMs] = [false, skewMs];
    target.onRequest = (request, { name }) => {
      if (request === 'write' && name === KEY.name) writes++;
    };
    for (const key of [KEY, changed, deleted]) source.set(key, LAPSING);
    source.set({ database: 0, name: 'ending' }, { text: 'a', deadlines: [4500] });
    world.at(3000, () => {
      source.set(changed, { text: 'a', deadlines: [0, 90_000] });
      source.delete(deleted);
    });
    const { listed, stopped, follow } = await world.run(4000, IMPATIENT);
    t.strictSame([listed, stopped, follow!.changes, writes], [{}, undefined, 2, 1]);
    t.strictSame([target.get(changed)?.content.deadlines, target.get(deleted)], [[0, 90_000], undefined]);
  });

const FIELD_PROBLEMS: readonly [name: string, reason: string, plan: (world: World) => void][] = [
  [
    'another client changes a timed field',
    'other-value',
    (world) => world.at(1000, () => world.target.set(KEY, { text: 'b', deadlines: [80_000, 90_000] })),
  ],
  [
    'another client deletes a timed field',
    'other-value',
    (world) => world.at(1000, () => world.target.set(KEY, { text: 'a', deadlines: [90_000] })),
  ],
  [
    'a writer keeps setting short TTLs',
    'changing',
    (world) =>
      world.every(700, () =>
        world.source.set(KEY, { text: 'a', deadlines: [Math.ceil(world.source.nowMs) + 1500] }),
      ),
  ],
  [
    'the clocks differ too much',
    'field-ttl',
    ({ target }) => {
      target.skewMs = 2100;
    },
  ],
];

for (const [name, reason, plan] of FIELD_PROBLEMS)
  t.test(`a hash is listed if ${name}`, async (t) => {
    const world = new World();
    world.source.set(KEY, { text: 'a', deadlines: [80_000, 90_000] });
    plan(world);
    t.strictSame((await world.run(2000, IMPATIENT)).listed, { '0:k': reason });
  });
