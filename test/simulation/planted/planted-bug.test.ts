/** What counts as catching a planted bug. */
import t from 'tap';
import { findSeed } from './known-seeds.ts';
import { patch, type Trial, tryBug } from './planted-bug.ts';

class Store {
  value = 'new';

  get current(): string {
    return this.value;
  }

  async read(): Promise<string> {
    return this.current;
  }
}

/** Like the product, it turns any error into a refusal. */
async function problems(): Promise<string[]> {
  try {
    const value = await new Store().read();
    return value === 'new' ? [] : [`found ${value}`];
  } catch {
    return ['refused'];
  }
}

function mistype(): never {
  throw new TypeError('x is not a function');
}

const TABLE: readonly [title: string, methods: Partial<Store>, verdict: Trial['verdict']][] = [
  ['the declared violation', { current: 'old' }, 'caught'],
  ['a deliberate error', { read: () => Promise.reject(new Error('full')) }, 'caught'],
  ['no violation', {}, 'missed'],
  ['another violation', { current: 'absent' }, 'missed'],
  ['a TypeError that the product swallows', { read: mistype }, 'broken'],
  ['a TypeError in an async method', { read: async () => mistype() }, 'broken'],
  ['a member that the prototype lacks', { value: 'old' }, 'broken'],
];

for (const [name, methods, verdict] of TABLE)
  t.test(`${name}: ${verdict}`, async (t) => {
    const run = { kind: 'script', id: name, problems } as const;
    const plant = () => patch(Store.prototype, methods);
    t.equal((await tryBug({ name, run, violation: /found old|refused/, plant }, 1)).verdict, verdict);
    t.strictSame(await problems(), [], 'the patch is removed');
  });

t.test('a patched getter runs on the instance', async (t) => {
  t.teardown(
    patch(Store.prototype, {
      get current() {
        return `${this.value}er`;
      },
    }),
  );
  t.equal(new Store().current, 'newer');
});

t.test('a stale hint leads to a search, which ends if no seed catches the bug', async (t) => {
  const search = async (catching: readonly number[], hint: number) => {
    const tried: number[] = [];
    const problems = async (seed: number) => {
      tried.push(seed);
      return [catching.includes(seed) ? 'found old' : 'another violation'];
    };
    const run = { kind: 'script', id: problems, problems } as const;
    const { verdict, seed } = await findSeed(
      { name: '', run, violation: /old/, plant: () => () => {} },
      hint,
    );
    return [verdict, seed, tried.length];
  };
  t.strictSame(await search([3, 7], 7), ['caught', 7, 1]);
  t.strictSame(await search([3, 7], 2), ['caught', 3, 3]);
  t.strictSame(await search([], 2), ['missed', 2, 100]);
});
