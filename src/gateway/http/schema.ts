/** JSON Schema building blocks for the OpenAPI document. */

import { FIELD_DEADLINE_MS_MAX, KEY_BYTES_MAX, TIMESTAMP_MS_MIN } from '../../base/limits.ts';
import { VALUE_TYPES } from '../../collections/collection.ts';

export type Schema = Readonly<Record<string, unknown>>;

export const TEXT: Schema = { type: 'string' };
/** Base64 or base64url, with or without padding. Unused trailing bits must be 0. */
export const BASE64: Schema = {
  type: 'string',
  pattern: '^([A-Za-z0-9+/_-]{4})*([A-Za-z0-9+/_-][AQgw](==)?|[A-Za-z0-9+/_-]{2}[AEIMQUYcgkosw048]=?)?$',
};
/** `maxLength` counts characters, so the node may still reject a key for its length in bytes. */
export const KEY: Schema = { type: 'string', minLength: 1, maxLength: KEY_BYTES_MAX };
export const OBJECT: Schema = { type: 'object' };

/** An object with exactly these fields. A name that ends with `?` is optional. */
export function fields(properties: Readonly<Record<string, Schema>>): Schema {
  const names = Object.keys(properties);
  return {
    type: 'object',
    required: names.filter((name) => !name.endsWith('?')),
    properties: Object.fromEntries(names.map((name) => [name.replace(/\?$/, ''), properties[name]])),
    additionalProperties: false,
  };
}

export function listOf(items: Schema): Schema {
  return { type: 'array', items };
}

/** The fields for bytes in JSON: text, or base64 if they are not valid UTF-8. */
export function bytesFields(name: string): Readonly<Record<string, Schema>> {
  return { [`${name}?`]: TEXT, [`${name}Base64?`]: BASE64 };
}

export const VALUE_TYPE: Schema = { type: 'string', enum: VALUE_TYPES };

/** The fields for a value of any type (`collections/json.ts`). Without `type`, it is a string. */
export const TYPED_VALUE: Readonly<Record<string, Schema>> = {
  'type?': VALUE_TYPE,
  'value?': stringOrCollection(TEXT),
  'valueBase64?': stringOrCollection(BASE64),
  'fieldExpiresAt?': {
    type: 'object',
    additionalProperties: { type: 'integer', minimum: TIMESTAMP_MS_MIN, maximum: FIELD_DEADLINE_MS_MAX },
  },
};

function stringOrCollection(string: Schema): Schema {
  const fieldOrScore = { type: ['string', 'number'] };
  return {
    anyOf: [string, listOf(string), { type: 'object', additionalProperties: fieldOrScore }, streamOf(string)],
  };
}

function streamOf(string: Schema): Schema {
  const [id, count] = [
    { type: 'string', pattern: '^[0-9]+(-[0-9]+)?$' },
    { type: 'integer', minimum: 0 },
  ];
  return fields({
    'lastId?': id,
    'maxDeletedId?': id,
    'entriesAdded?': count,
    'groups?': listOf(
      fields({ name: string, lastId: id, 'entriesRead?': { ...count, type: ['integer', 'null'] } }),
    ),
    'consumers?': listOf(fields({ group: string, name: string, seenAt: count })),
    'pending?': listOf(
      fields({ group: string, id, consumer: string, deliveredAt: count, deliveries: count }),
    ),
    entries: listOf(fields({ id, fields: listOf(string) })),
  });
}
