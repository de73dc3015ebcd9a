/**
 * The JSON form of a transaction's conditions, operations and results:
 *
 *     {"conditions":[{"key":"a","version":"8v4u8h3ldt-f4b004a6"},{"key":"b","exists":false}],
 *      "operations":[{"op":"set","key":"b","value":"x","ttl":"10m"},{"op":"increment","key":"n","by":5}]}
 */
import { jsonBytes } from '../../base/text-bytes.ts';
import { type Entry, pairOf, type VersionPair } from '../../ops/keys.ts';
import type { Operation } from '../../ops/table.ts';
import type { ConditionalTransaction, KeyCondition } from '../../service/programs/conditional-transaction.ts';
import { inStep, type KeyOperation, requireStepCount } from '../../service/programs/transaction-steps.ts';
import { parseVersionText, versionText } from '../../version/version-text.ts';
import type { Body } from '../../wire/body.ts';
import type { GatewayHost } from '../host.ts';
import { GET_ANY, valueInEntry } from './entry.ts';
import { expiryMsOf } from './expiry.ts';
import {
  bodyText,
  EXPIRY_FIELDS,
  expiryIn,
  type Fields,
  invalid,
  KEY_FIELDS,
  keyIn,
  opIn,
  requireKnown,
  scalarText,
  TYPED_VALUE_FIELDS,
  typedValueIn,
  VALUE_FIELDS,
  valueIn,
} from './json-fields.ts';
import { isObject, parseObject } from './json-object.ts';
import { valueFields } from './json-pieces.ts';
import { additionOf, BY } from './parameter.ts';
import { setOperation } from './set-operation.ts';

interface JsonOperation {
  /** Besides `op` and the key. */
  readonly fields: readonly string[];
  parse(fields: Fields, host: GatewayHost): Operation;
  /** Converts the result of the operation that `parse` returned. */
  resultJson(result: Body, key: Uint8Array): Fields;
}

export interface JsonTransaction extends ConditionalTransaction {
  readonly operations: readonly (KeyOperation & { readonly type: JsonOperation })[];
}

const EXPECTATIONS = ['version', 'exists', ...VALUE_FIELDS];

export const JSON_OPERATIONS: Readonly<Record<string, JsonOperation>> = {
  get: { fields: [], parse: () => GET_ANY, resultJson: foundJson },
  set: {
    fields: [...TYPED_VALUE_FIELDS, ...EXPIRY_FIELDS],
    parse: (fields, host) =>
      setOperation(host, typedValueIn(fields, host.service.collections.bytesMax), {
        expiry: expiryOf(fields, host),
      }),
    resultJson: () => ({}),
  },
  delete: { fields: [], parse: () => ({ op: 'delete' }), resultJson: ({ done }) => ({ existed: done }) },
  increment: { fields: ['by'], parse: parseIncrement, resultJson: ({ value }) => ({ value }) },
  append: {
    fields: VALUE_FIELDS,
    parse: (fields) => ({ op: 'append', value: valueIn(fields) }),
    resultJson: ({ length }) => ({ length }),
  },
  expire: { fields: EXPIRY_FIELDS, parse: parseExpire, resultJson: ({ done }) => ({ changed: done }) },
  persist: { fields: [], parse: () => ({ op: 'persist' }), resultJson: ({ done }) => ({ changed: done }) },
};

/** @throws KvError that names the first invalid step. */
export function parseTransaction(body: Uint8Array, host: GatewayHost): JsonTransaction {
  const fields = parseObject(bodyText(body));
  if (fields === undefined)
    throw invalid('the body must be JSON such as {"conditions":[],"operations":[{"op":"get","key":"k"}]}');
  requireKnown(fields, ['conditions', 'operations']);
  const [conditions, operations] = [stepsIn(fields, 'conditions'), stepsIn(fields, 'operations')];
  requireStepCount(conditions.length + operations.length, host.service.transactionLimits);
  return {
    conditions: conditions.map((step, i) => inStep('conditions', i, () => parseCondition(step))),
    operations: operations.map((step, i) =>
      inStep('operations', i, () => {
        const type = JSON_OPERATIONS[opIn(step, JSON_OPERATIONS)]!;
        return { key: keyIn(step), operation: type.parse(step, host), type };
      }),
    ),
  };
}

function stepsIn(fields: Fields, name: string): readonly Fields[] {
  const { [name]: steps = [] } = fields;
  if (Array.isArray(steps) && steps.every(isObject)) return steps;
  throw invalid(`"${name}" must be an array of objects`);
}

function parseCondition(fields: Fields): KeyCondition {
  requireKnown(fields, [...KEY_FIELDS, ...EXPECTATIONS]);
  if (EXPECTATIONS.filter((name) => fields[name] !== undefined).length !== 1)
    throw invalid(`specify exactly one of ${EXPECTATIONS.join(', ')}`);
  return { key: keyIn(fields), expected: expectedIn(fields) };
}

function expectedIn(fields: Fields): KeyCondition['expected'] {
  const { exists, version } = fields;
  if (typeof exists === 'boolean') return exists ? 'present' : 'absent';
  if (exists !== undefined) throw invalid('"exists" must be true or false');
  if (version === undefined) return valueIn(fields);
  const parsed = parseVersionText(scalarText(version));
  if (parsed !== undefined) return pairOf(parsed);
  throw invalid('"version" must be the version of a value, which is its ETag without the quotes');
}

function parseIncrement({ by = 1 }: Fields): Operation {
  // The JSON parser has already rounded such a number.
  if (Number.isInteger(by) && !Number.isSafeInteger(by))
    throw invalid('"by" is too large for a JSON number, so pass it as a string');
  const text = BY.parse(Buffer.from(scalarText(by)));
  if (text === undefined) throw invalid(`"by" must be ${BY.allowed}`);
  return additionOf(text);
}

function parseExpire(fields: Fields, host: GatewayHost): Operation {
  const expiry = expiryOf(fields, host);
  if (expiry === undefined) throw invalid('specify "ttl" or "expiresAt"');
  return { op: 'expire', expiry };
}

function expiryOf(fields: Fields, { clock }: GatewayHost): number | undefined {
  const { ttlMs, expiresAtMs } = expiryIn(fields);
  return expiryMsOf(clock, ttlMs, expiresAtMs) || undefined;
}

function foundJson(result: Body, key: Uint8Array): Fields {
  const { entry, version } = result as { readonly entry: Entry | null; readonly version?: VersionPair };
  if (entry === null) return { ...jsonBytes('key', key), exists: false };
  return {
    ...jsonBytes('key', key),
    exists: true,
    ...valueFields(valueInEntry(entry)),
    version: version && versionText({ time: version[0], node: version[1] }),
    expiresAt: entry.expiry || undefined,
  };
}
