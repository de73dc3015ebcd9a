/** Properties that every entry of the operation table must have. The gateways' tests cover what each operation does. */
import assert from 'node:assert/strict';
import t from 'tap';
import { latin1Bytes } from '../../src/base/bytes.ts';
import { KvError } from '../../src/base/errors.ts';
import { decodeValue, encodeValue, isCollection, type Value } from '../../src/collections/collection.ts';
import type { Outcome } from '../../src/ops/operation-type.ts';
import { encodedBytesMax } from '../../src/ops/sequence.ts';
import { accessOf, applyOperation, OPERATION_NAMES, parseOperation } from '../../src/ops/table.ts';
import { type Body, decodeBody, encodeBody } from '../../src/wire/body.ts';
import { COLLECTION_EXAMPLES, SMALL_COLLECTIONS } from '../support/collection-examples.ts';
import { fc } from '../support/fast-check.ts';

const NOW_MS = 1_000_000;
const VERSION = { time: 5, node: 2 };
const bytes = fc.oneof(
  fc.uint8Array({ maxLength: 20 }),
  fc.integer().map((number) => latin1Bytes(String(number))),
);
const integer = fc.integer({ min: -3, max: 80 });
const field = fc.record({
  kind: fc.constantFrom('get', 'set', 'add'),
  overflow: fc.constantFrom('WRAP', 'SAT', 'FAIL'),
  offset: integer,
  bits: integer,
  isSigned: fc.boolean(),
  operand: fc.integer().map(String),
});
const FIELDS = {
  value: bytes,
  operand: bytes,
  differs: fc.boolean(),
  elements: fc.array(bytes, { maxLength: 3 }),
  by: fc.integer().map(String),
  ttl: integer,
  offset: integer,
  first: integer,
  last: integer,
  bit: fc.nat(1),
  fields: fc.array(field, { maxLength: 2 }),
  get: fc.boolean(),
  anyType: fc.boolean(),
  protocol: fc.constantFrom(2, 3),
  bytesMax: fc.constantFrom(0, 1000, 1000),
  seed: fc.nat(),
};
const command = fc
  .constantFrom(...COLLECTION_EXAMPLES.filter(({ command }) => command.keys === undefined))
  .map(({ command, args }) => ({ command: command.name, args: args.slice(1).map(latin1Bytes) }));
const simple = fc
  .tuple(fc.record({ op: fc.constantFrom(...OPERATION_NAMES), ...FIELDS }), command)
  .map(([fields, command]) => ({ ...fields, ...command }));
const condition = fc.constantFrom(undefined, undefined, 'absent', 'present', 'GT', [5, 2]);
/** Plausible arguments, of which one may be replaced by anything. */
const bodyOf = (op: string) =>
  fc
    .tuple(
      simple,
      fc.array(simple, { maxLength: 3 }),
      condition,
      fc.option(
        fc.tuple(
          fc.constantFrom(...Object.keys(FIELDS), 'if', 'operations', 'command', 'args'),
          fc.jsonValue(),
        ),
      ),
    )
    .map(
      ([fields, operations, given, junk]): Body => ({
        ...fields,
        op,
        operations,
        if: given,
        ...(junk && { [junk[0]]: junk[1] }),
      }),
    );
const state = fc.record({
  value: fc.option(fc.oneof(bytes, fc.constantFrom<Value>(...SMALL_COLLECTIONS)), {
    nil: undefined,
    freq: 3,
  }),
  expiryMs: fc.constantFrom(0, 2 * NOW_MS),
});

/** Anything but a KvError would end the node. */
function attempt<T>(run: () => T): T | undefined {
  try {
    return run();
  } catch (error) {
    assert.ok(error instanceof KvError && error.definite, String(error));
    return undefined;
  }
}

/** `deepEqual` does not see the private fields of a collection. */
function plain(outcome: Outcome<Body> | undefined) {
  const value = outcome?.next?.value;
  return {
    result: outcome?.result,
    next: { ...outcome?.next, value: value && [isCollection(value), ...encodeValue(value)] },
  };
}

for (const name of OPERATION_NAMES)
  t.test(`${name} is pure, and has the same outcome after it was forwarded`, async (t) => {
    let applied = 0;
    await fc.assert(
      fc.property(bodyOf(name), state, (body, held) => {
        const operation = attempt(() => parseOperation(body, NOW_MS));
        if (operation === undefined) return;
        const stored = held.value && encodeValue(held.value).slice();
        const value = stored && decodeValue(stored, isCollection(held.value));
        const outcome = attempt(() =>
          applyOperation(operation, { ...held, value, version: VERSION }, NOW_MS),
        );
        assert.deepEqual(
          stored,
          held.value && encodeValue(held.value),
          'the value that was found is unchanged',
        );
        const forwarded = parseOperation(decodeBody(encodeBody(operation))!, NOW_MS + 1);
        assert.deepEqual(
          plain(attempt(() => applyOperation(forwarded, { ...held, version: VERSION }, NOW_MS))),
          plain(outcome),
        );
        if (outcome === undefined) return;
        applied++;
        if (accessOf(operation) === 'read') assert.equal(outcome.next, undefined);
        const encoded = encodeBody(outcome.result);
        stored?.fill(255);
        assert.deepEqual(encodeBody(outcome.result), encoded, 'the result does not refer to the value');
        assert.ok(encoded.length <= encodedBytesMax(outcome.result));
      }),
      { numRuns: 300 },
    );
    t.ok(applied > 10, `applied ${applied} times`);
  });

t.test('an increment is exact around 2^53', async (t) => {
  const numbers = [1n, 10n ** 15n - 1n, 2n ** 53n - 2n, 2n ** 53n + 1n].flatMap((n) => [n, -n]);
  for (const current of numbers) {
    const found = { value: Buffer.from(String(current)), expiryMs: 0, version: { time: 1, node: 2 } };
    t.strictSame(
      numbers.map((by) => applyOperation({ op: 'increment', by: String(by) }, found, 0).result.value),
      numbers.map((by) => String(current + by)),
    );
  }
});
