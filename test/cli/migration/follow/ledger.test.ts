import t from 'tap';
import { Ledger, type LedgerEntry } from '../../../../cli/transfer/migration/follow/ledger.ts';
import { VALUE_TYPES } from '../../../../src/collections/collection.ts';
import { fc } from '../../../support/fast-check.ts';
import { inLong } from '../../../support/long.ts';

/** Enough for most tables to grow. */
const KEYS = 5000;
const keyOf = (n: number) => ({ database: n % 3, name: `\xff${Math.floor(n / 3)}` });
const entryOf = (n: number): LedgerEntry => ({
  type: VALUE_TYPES[n % VALUE_TYPES.length]!,
  digest: 2n ** 64n - 1n - BigInt(n),
  endsAtMs: n % 5 === 0 ? Number.POSITIVE_INFINITY : n + 0.5,
  isOwn: n % 4 === 0,
});
const textOf = (entry: LedgerEntry | undefined) => Object.values(entry ?? {}).join();

/** Each applies to every key whose number is a multiple of `stride`. A pass keeps those keys. */
const steps = fc.array(
  fc.record({ kind: fc.constantFrom('set', 'delete', 'pass'), stride: fc.integer({ min: 1, max: 7 }) }),
  { minLength: 3, maxLength: 6 },
);

t.test('a ledger behaves like a map while it grows, shrinks and is swept', async (t) => {
  const property = fc.property(steps, (drawn) => {
    const [ledger, map] = [new Ledger(), new Map<number, LedgerEntry>()];
    for (const [round, { kind, stride }] of [{ kind: 'set', stride: 1 }, ...drawn].entries()) {
      if (kind === 'pass') ledger.beginPass();
      for (let n = 0; n < KEYS; n++) {
        if (n % stride !== 0) {
          if (kind === 'pass') map.delete(n);
        } else if (kind === 'set') {
          ledger.set(keyOf(n), entryOf(n + round));
          map.set(n, entryOf(n + round));
        } else if (kind === 'delete') {
          ledger.delete(keyOf(n));
          map.delete(n);
        } else ledger.keep(keyOf(n));
      }
      if (kind === 'pass') ledger.endPass();
    }
    for (let n = 0; n < KEYS; n++) if (textOf(ledger.get(keyOf(n))) !== textOf(map.get(n))) return false;
    const countOf = (type: string) => [...map.values()].filter((entry) => entry.type === type).length;
    return ledger.size === map.size && VALUE_TYPES.every((type) => ledger.counts.get(type) === countOf(type));
  });
  await t.resolves(fc.assert(property, { numRuns: inLong(30, 5) }));
});

t.test('the value of an indeterminate write is owned until the next entry', async (t) => {
  const [ledger, key] = [new Ledger(), keyOf(0)];
  const owns = (digest: bigint) => ledger.owns(key, { digest }, 0);
  ledger.doubt(key, { digest: 7n });
  t.strictSame([ledger.knows(key), owns(7n), owns(8n)], [true, true, false]);
  ledger.set(key, { ...entryOf(0), digest: 8n, isOwn: false });
  t.strictSame([owns(7n), owns(8n)], [false, false]);
});
