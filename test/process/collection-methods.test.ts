/** Every method on collections against real nodes, alone and in a transaction. `client/streams.test.ts` has those on streams. */
import t from 'tap';
import { CollectionMethods } from '../../src/client/collections/collection-methods.ts';
import type { CollectionJson } from '../../src/client/index.ts';
import { CASES, type Case, INITIAL } from '../client/collection-cases.ts';
import { PATIENT, RealCluster } from '../support/real-cluster.ts';
import { until } from './program.ts';

function methodsOf(prototype: object): string[] {
  if (prototype === Object.prototype) return [];
  return [...Object.getOwnPropertyNames(prototype), ...methodsOf(Object.getPrototypeOf(prototype))];
}

t.test('every method has a case', async (t) => {
  const called = CASES.map(({ call }) => /c\.(\w+)/.exec(String(call))![1]);
  const names = methodsOf(CollectionMethods.prototype).filter(
    (name) => !['constructor', 'call', 'tracePage'].includes(name) && !name.startsWith('stream'),
  );
  t.strictSame([...new Set(called)].sort(), names.sort());
});

t.test('each method has the same result and effect, however it runs', async (t) => {
  const cluster = await RealCluster.start(t, 1);
  // Another database shows that every key is mapped.
  const kv = await cluster.client({ ...PATIENT, db: 2 });
  const keys = Object.keys(INITIAL) as (keyof typeof INITIAL)[];
  const reset = (some: typeof keys) =>
    Promise.all(some.map((key) => kv.setCollection(key, INITIAL[key] as CollectionJson)));
  const contentsOf = async (key: string) => ((await kv.getAny(key))?.contents as { value: unknown })?.value;
  await until('the feature level allows collections', () => reset(keys));
  const ways: Record<string, (each: Case) => Promise<unknown>> = {
    alone: ({ call }) => call(kv),
    awaited: ({ call }) => kv.transaction(call),
    buffered: async ({ call, result }) => {
      // Unlike a command, a scan starts without being awaited, and so outlives the callback.
      const isScan = String(call).includes('.toArray()');
      let refusal: Promise<unknown> | undefined;
      await kv.transaction((tx) => {
        const pending = call(tx);
        if (isScan) refusal = t.rejects(pending, { message: /await every read/ });
      });
      await refusal;
      return result;
    },
  };
  for (const each of CASES) {
    const { call, result, changes } = each;
    const expected = keys.map((key) => (key in changes ? changes[key] : INITIAL[key].value));
    for (const [way, run] of Object.entries(ways)) {
      t.strictSame(
        [await run(each), await Promise.all(keys.map(contentsOf))],
        [result, expected],
        `${way}: ${call}`,
      );
      await reset(keys.filter((key) => key in changes));
    }
  }
});
