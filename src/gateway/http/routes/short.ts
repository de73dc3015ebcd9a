/**
 * Short routes that take the key in the query or in a small JSON body, for shell use and for clients written for
 * simpler stores. They behave like `/v1/kv/{key}` with the cluster's defaults.
 */

import { definite } from '../../../base/errors.ts';
import { VALUE_BYTES_MAX } from '../../../base/limits.ts';
import { textOf, utf8Of } from '../../../base/text-bytes.ts';
import { isCollection } from '../../../collections/collection.ts';
import type { HttpResponse } from '../../../ports/http.ts';
import type { Version } from '../../../version/version.ts';
import { CONDITIONAL_READ, CONDITIONAL_WRITE, conditionalResponse } from '../condition.ts';
import type { HttpContext } from '../context.ts';
import { readEntry } from '../entry.ts';
import { etagOf } from '../etag.ts';
import { parseObject } from '../json-object.ts';
import { stringPieces } from '../json-pieces.ts';
import { streamedResponse, streamOf } from '../json-stream.ts';
import { KeyWriter } from '../key-writer.ts';
import { JSON_TYPE } from '../negotiation.ts';
import { DB, type Parameter } from '../parameter.ts';
import { HttpError, NEEDS_STRING } from '../problem.ts';
import { REDIRECT, REDIRECTS, withRedirect } from '../redirect.ts';
import { textResponse } from '../responses.ts';
import type { Route } from '../route.ts';
import { fields, KEY as KEY_SCHEMA, type Schema, TEXT as TEXT_SCHEMA } from '../schema.ts';

const KEY = bytesParameter('key', 'the key', KEY_SCHEMA);
const VALUE = bytesParameter('value', 'the value', TEXT_SCHEMA);
const DONE = { 200: 'Done.', ...CONDITIONAL_WRITE };
const VALUE_RESPONSES = {
  200: 'The value.',
  404: 'The key does not exist.',
  ...NEEDS_STRING,
  ...CONDITIONAL_READ,
};
const TEXT = ['text/plain'];

const keyOf = (context: HttpContext): Uint8Array => context.requiredParam(KEY);
const pathKeyOf = (context: HttpContext): Uint8Array => context.pathParam(0);

const ROUTES: readonly Route[] = [
  {
    method: 'GET',
    path: '/get',
    kind: 'get',
    summary: 'Returns the value of a key.',
    parameters: [DB, KEY, REDIRECT],
    responses: { ...VALUE_RESPONSES, ...REDIRECTS },
    produces: TEXT,
    run: withRedirect(keyOf, (context) => get(context, keyOf(context))),
  },
  {
    method: 'GET',
    path: '/get/key={key}',
    kind: 'get',
    summary: 'Returns the value of a key.',
    parameters: [DB, REDIRECT],
    responses: { ...VALUE_RESPONSES, ...REDIRECTS },
    produces: TEXT,
    run: withRedirect(pathKeyOf, (context) => get(context, pathKeyOf(context))),
  },
  ...(['GET', 'POST'] as const).map(
    (method): Route => ({
      method,
      path: '/set',
      kind: 'set',
      summary: 'Stores a value.',
      parameters: [DB, KEY, VALUE, REDIRECT],
      responses: { ...DONE, ...REDIRECTS },
      produces: TEXT,
      isWrite: true,
      run: withRedirect(keyOf, (context) =>
        set(context, context.requiredParam(KEY), context.requiredParam(VALUE)),
      ),
    }),
  ),
  {
    method: 'POST',
    path: '/set/{key}/{value}',
    kind: 'set',
    summary: 'Stores a value.',
    parameters: [DB, REDIRECT],
    responses: { ...DONE, ...REDIRECTS },
    produces: TEXT,
    run: withRedirect(pathKeyOf, (context) => set(context, pathKeyOf(context), context.pathParam(1))),
  },
  {
    method: 'DELETE',
    path: '/delete',
    kind: 'delete',
    summary: 'Deletes a key.',
    parameters: [DB, KEY, REDIRECT],
    responses: { ...DONE, ...REDIRECTS },
    produces: TEXT,
    run: withRedirect(keyOf, async (context) => {
      await new KeyWriter(context, keyOf(context)).delete();
      return textResponse(200, 'ok\n');
    }),
  },
  ...(
    [
      ['/put', 'key', 'value'],
      ['/PUT', 'Key', 'Value'],
    ] as const
  ).map(
    ([path, ...names]): Route => ({
      method: 'PUT',
      path,
      kind: 'set',
      summary: `Stores the key and value in a body such as \`${JSON.stringify({ [names[0]]: 'a', [names[1]]: 'b' })}\`.`,
      parameters: [DB],
      responses: DONE,
      produces: TEXT,
      consumes: { type: JSON_TYPE, schema: fields({ [names[0]]: KEY_SCHEMA, [names[1]]: TEXT_SCHEMA }) },
      run: async (context) => {
        const [key, value] = await fieldsOf(context, ...names);
        return set(context, key!, value!);
      },
    }),
  ),
  {
    method: 'GET',
    path: '/GET',
    kind: 'get',
    summary: 'Takes a body such as `{"Key":"a"}` and returns the value as a JSON string.',
    parameters: [DB],
    responses: { ...VALUE_RESPONSES, 406: 'The value is not valid UTF-8.' },
    result: TEXT_SCHEMA,
    consumes: { type: JSON_TYPE, schema: fields({ Key: KEY_SCHEMA }) },
    run: async (context) => {
      const [key] = await fieldsOf(context, 'Key');
      const { value, version } = await readString(context, key!);
      if (textOf(value) !== undefined) {
        const response = await streamedResponse(streamOf(context, stringLine(value), value.length));
        return conditionalResponse(context, version, response);
      }
      throw new HttpError(406, 'BAD_REQUEST', 'the value is not valid UTF-8; read its bytes at /v1/kv/KEY');
    },
  },
];

export const SHORT_ROUTES = ROUTES.map((route): Route => ({ ...route, isConditional: true }));

function bytesParameter(
  name: string,
  description: string,
  schema: Schema,
): Parameter<Uint8Array | undefined> {
  return {
    name,
    in: 'query',
    isRequired: true,
    description,
    allowed: 'any bytes',
    schema,
    fallback: undefined,
    parse: (bytes) => bytes,
  };
}

/** These routes have no way to name a type, so their clients would take the JSON of a collection for a string. */
async function readString(
  context: HttpContext,
  key: Uint8Array,
): Promise<{ value: Uint8Array; version: Version }> {
  context.traceKey(key);
  const { value, version } = await readEntry(context.store(), key, { contentsMax: 0 });
  if (!isCollection(value)) return { value, version };
  throw definite('WRONG_TYPE', `the key holds a ${value.type}, not a string; read it at /v1/kv/KEY`);
}

function* stringLine(text: Uint8Array): Generator<string> {
  yield* stringPieces(text, false);
  yield '\n';
}

async function get(context: HttpContext, key: Uint8Array): Promise<HttpResponse> {
  const { value, version } = await readString(context, key);
  return conditionalResponse(context, version, { ...textResponse(200, ''), body: value });
}

async function set(context: HttpContext, key: Uint8Array, value: Uint8Array): Promise<HttpResponse> {
  const version = await new KeyWriter(context, key).set(value);
  const response = textResponse(200, 'ok\n');
  return { ...response, headers: { ...response.headers, ETag: etagOf(version) } };
}

/** Reads these string fields from a JSON body, which must have no other fields. */
async function fieldsOf(context: HttpContext, ...names: readonly string[]): Promise<readonly Uint8Array[]> {
  const text = textOf(await context.memory.readBody(VALUE_BYTES_MAX)) ?? '';
  const fields = parseObject(text);
  const values = names.map((name) =>
    typeof fields?.[name] === 'string' ? utf8Of(fields[name] as string) : undefined,
  );
  if (fields !== undefined && Object.keys(fields).length === names.length && !values.includes(undefined))
    return values as Uint8Array[];
  const example = JSON.stringify(Object.fromEntries(names.map((name) => [name, 'text'])));
  throw definite('BAD_REQUEST', `the body must be JSON such as ${example}`);
}
