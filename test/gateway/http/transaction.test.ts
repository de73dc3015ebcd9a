/** `POST /v1/txn`, and what only its native twin TRANSACT can get wrong, on the virtual network. */
import t from 'tap';
import { TRANSACT } from '../../../src/wire/message-type.ts';
import { AccessRig } from '../../service/access/rig.ts';
import { brief } from '../../support/frame-client.ts';
import { HttpRig } from './rig.ts';

const rig = await HttpRig.formed({ options: { transactionLimits: { large: { keysMax: 16_400 } } } });
const txn = (body: unknown) => rig.ask('POST /v1/txn', { body: JSON.stringify(body) });
const isWritten = async () => (await rig.ask('GET /v1/kv/w')).status !== 404;
const WRITE = { op: 'set', key: 'w', value: 'x' };

t.test('operations run in order, and each has its result', async (t) => {
  const version = JSON.parse((await rig.ask('PUT /v1/kv/old', { body: 'v' })).headers.ETag!);
  const expiresAt = 4_000_000_000_000;
  const steps = [
    [
      { op: 'get', key: 'old' },
      { key: 'old', exists: true, value: 'v', version },
    ],
    [{ op: 'delete', key: 'old' }, { existed: true }],
    [
      { op: 'get', key: 'old' },
      { key: 'old', exists: false },
    ],
    [{ op: 'set', keyBase64: '/wA=', valueBase64: '/w==', expiresAt }, {}],
    [
      { op: 'get', keyBase64: '/wA=' },
      { keyBase64: '/wA=', exists: true, valueBase64: '/w==', expiresAt },
    ],
    [{ op: 'persist', keyBase64: '/wA=' }, { changed: true }],
    [{ op: 'increment', key: 'n' }, { value: '1' }],
    [{ op: 'increment', key: 'n', by: 0.5 }, { value: '1.5' }],
    [{ op: 'increment', key: 'm', by: '9007199254740993' }, { value: '9007199254740993' }],
    [{ op: 'append', key: 'n', value: '0' }, { length: 4 }],
    [{ op: 'expire', key: 'n', ttl: '1h' }, { changed: true }],
  ];
  const answer = await txn({ operations: steps.map(([operation]) => operation) });
  t.strictSame(answer.json(), { results: steps.map(([, result]) => result) });
  const { text, headers } = await rig.ask('GET /v1/kv/n');
  t.strictSame([text, 'Quoral-Expires-At' in headers], ['1.50', true]);
  t.strictSame((await txn({})).json(), { results: [] });
});

t.test('the first condition that fails is named, and leaves the versions as they are', async (t) => {
  const version = JSON.parse((await rig.ask('PUT /v1/kv/a', { body: 'v' })).headers.ETag!);
  const met = [
    { key: 'a', version },
    { key: 'a', value: 'v' },
    { key: 'a', exists: true },
    { key: 'none', exists: false },
  ];
  for (const unmet of [
    { key: 'a', version: '1-1' },
    { key: 'a', value: 'V' },
    { key: 'a', exists: false },
    { key: 'none', exists: true },
    { key: 'none', value: '' },
    { key: 'none', version: '0-0' },
  ]) {
    const answer = await txn({ conditions: [...met, unmet, unmet], operations: [WRITE] });
    t.matchStrict(answer.json(), { status: 412, code: 'CONDITION_FAILED', definite: true, condition: 4 });
  }
  t.equal(await isWritten(), false);
  t.equal((await txn({ conditions: met, operations: [{ ...WRITE, key: 'b' }] })).status, 200);
  t.equal((await rig.ask('GET /v1/kv/b')).text, 'x');
});

t.test('a failing operation, or results that exceed a frame, cancel the earlier writes', async (t) => {
  for (const key of ['w', 'a']) {
    const answer = await txn({ operations: [WRITE, { op: 'increment', key }] });
    t.matchStrict(answer.json(), { status: 400, detail: /^operations\[1\]: value is not an integer/ });
  }
  const reads = Array(300).fill({ op: 'get', key: 'large' });
  const answer = await txn({
    operations: [WRITE, { ...WRITE, key: 'large', value: 'x'.repeat(65_536) }, ...reads],
  });
  t.matchStrict(answer.json(), { status: 413, definite: true, detail: /the results exceed/ });
  t.equal(await isWritten(), false);
});

t.test('an invalid body names its step, and writes nothing', async (t) => {
  const operation = (fields: unknown) => ({ operations: [WRITE, fields] });
  const condition = (fields: object) => ({ conditions: [{ key: 'a', ...fields }], operations: [WRITE] });
  const cases: [unknown, RegExp][] = [
    [[], /^the body must be JSON/],
    [{ condition: [], operations: [WRITE] }, /^unknown field "condition"/],
    [{ conditions: null, operations: [WRITE] }, /^"conditions" must be an array/],
    [operation(null), /^"operations" must be an array of objects/],
    [operation({ op: 'constructor', key: 'a' }), /^operations\[1\]: "op" is "constructor"/],
    [operation({ op: 'get', key: '' }), /a key must be 1 to/],
    [operation({ op: 'increment', key: 'n', ttl: 5 }), /unknown field "ttl"/],
    [operation({ op: 'increment', key: 'n', by: 2 ** 53 }), /pass it as a string/],
    [operation({ op: 'increment', key: 'n', by: { toString: 1 } }), /"by" must be/],
    [operation({ op: 'expire', key: 'n' }), /specify "ttl" or "expiresAt"/],
    [operation({ ...WRITE, ttl: { toString: 1 } }), /"ttl" is an object/],
    [condition({}), /^conditions\[0\]: specify exactly one/],
    [condition({ exists: true, value: 'v' }), /specify exactly one/],
    [condition({ exists: 'false' }), /true or false/],
    [condition({ version: null }), /"version" must be/],
  ];
  for (const [body, detail] of cases) t.matchStrict((await txn(body)).json(), { status: 400, detail });
  t.equal((await txn({ operations: Array(16_401).fill(WRITE) })).status, 413);
  const batch = await rig.ask('POST /v1/kv/batch', {
    body: JSON.stringify({ ...WRITE, ttl: { toString: 1 } }),
  });
  t.equal(batch.status, 400, 'a batch shares the parser');
  t.equal(await isWritten(), false);
});

t.test('a malformed TRANSACT is refused, and writes nothing', async (t) => {
  const [key, client] = [Buffer.from('w'), rig.cluster.client('a')];
  const write = { key, op: 'set', value: key };
  for (const body of [
    { operations: write },
    { operations: [write, { key: 'text', op: 'get' }] },
    { operations: [write, { key, op: 'sequence', operations: [] }] },
    { operations: [write], conditions: [{ key }] },
    { operations: [write], conditions: [{ key, if: 'absent', value: key }] },
    { operations: [write], conditions: [null] },
    { reserve: 7 },
    { reserve: [] },
    { reserve: [new Uint8Array(0)] },
  ])
    t.equal(brief(await rig.cluster.until(client.call(TRANSACT, body))), 'BAD_REQUEST!');
  t.equal(await isWritten(), false);
});

t.test('a denial does not depend on the value of a key that the user may not read', async (t) => {
  const secured = await AccessRig.formed({ nodes: ['a'] });
  await secured.setUser('writer', 'on >w +@all -del ~open %W~secret');
  await secured.cluster.until(secured.root().write(Buffer.from('secret'), Buffer.from('7')));
  const status = async (body: object) => {
    const asked = { headers: { authorization: 'Bearer writer:w' }, body: JSON.stringify(body) };
    return (await secured.http.ask('POST /v1/txn', asked)).status;
  };
  for (const expected of [{ value: '7' }, { value: '8' }, { exists: true }, { version: '1-1' }])
    t.equal(await status({ conditions: [{ key: 'secret', ...expected }] }), 403);
  const conditions = [{ key: 'open', exists: true }];
  t.equal(await status({ conditions, operations: [{ op: 'increment', key: 'secret' }] }), 403);
  t.equal(await status({ conditions, operations: [{ op: 'delete', key: 'open' }] }), 403);
  t.equal(await status({ operations: ['open', 'secret'].map((key) => ({ ...WRITE, key })) }), 200);
});
