import t, { type Test } from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { PeerLink } from '../../src/links/peer-link.ts';
import { FEATURE_LEVEL_MAX } from '../../src/membership/config/feature-level.ts';
import { CONFIG_PULL } from '../../src/membership/rpcs.ts';
import { PROBE } from '../../src/membership/swim/swim-rpcs.ts';
import { GET } from '../../src/wire/message-type.ts';
import { declaredRpcs, type PeerRpc, peerRpc } from '../../src/wire/peer-rpc.ts';
import * as s from '../../src/wire/schema.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';
import { impostor } from '../support/impostor.ts';
import { notation } from './format-document.ts';
import { examplesOf, mutated, transmitted, violation } from './schema-properties.ts';

const SEED = Number(process.env.QUORAL_FUZZ_SEED ?? 1);
const ROUNDS = 200;

for (const { name, request, reply } of declaredRpcs()) {
  t.test(`${name} keeps its fields, ignores unknown ones, and never throws (seed ${SEED})`, async (t) => {
    const random = new SeededRandom(SEED);
    const cases = [
      ...examplesOf(new RegExp(`^${name}\\b`)).map((example) => [request, example] as const),
      ...examplesOf(new RegExp(`^RESULT \\(to ${name}\\b`)).map((example) => [reply, example] as const),
    ];
    t.not(cases.length, 0, 'it has an example');
    for (const [schema, example] of cases) {
      const rewritten = transmitted(schema.write(schema.read(example)));
      t.strictSame(
        Object.fromEntries(Object.keys(example).map((field) => [field, rewritten[field]])),
        example,
      );
      const bodies = Array.from({ length: ROUNDS }, () => transmitted(mutated(example, random)));
      const failed = bodies.find((body) => violation(schema, body) !== undefined);
      t.equal(failed && `${violation(schema, failed)}: ${notation(failed)}`, undefined);
    }
  });
}

t.test('each schema accepts and refuses the values that it documents', async (t) => {
  const REFUSED = Symbol('refused');
  const digit = s.integer(0, 9);
  const steps = s.steps({ a: { n: digit }, b: {} });
  const rows: [schema: s.Schema<unknown>, ...cases: [wire: unknown, value: unknown][]][] = [
    [digit, [0, 0], [9, 9], [-1, REFUSED], [10, REFUSED], [1.5, REFUSED], ['1', REFUSED]],
    [s.count, [2 ** 53 - 1, 2 ** 53 - 1], [2 ** 53, REFUSED]],
    [s.optional(digit), [undefined, undefined], [null, REFUSED], [10, REFUSED]],
    [s.nullable(digit), [null, null], [undefined, REFUSED]],
    [s.lenient(digit), [10, undefined], [0, 0]],
    [s.fallback(digit, 7), [undefined, 7], [10, 7], [0, 0]],
    [s.array(digit, 1), [[1], [1]], [[1, 1], REFUSED], [[10], REFUSED], [undefined, REFUSED]],
    [s.arrayOrEmpty(digit), ['x', []], [[10], REFUSED]],
    [
      s.validItems(digit),
      [
        [1, 10, null, 2],
        [1, 2],
      ],
      ['x', REFUSED],
    ],
    [s.tuple(digit), [[1, 'surplus'], [1]], [[], REFUSED]],
    [s.empty, [{ n: 1 }, {}], [[], REFUSED], [new Uint8Array(0), REFUSED]],
    [
      steps,
      [{ step: 'b', n: 1 }, { step: 'b' }],
      [{ step: 'a' }, REFUSED],
      [{ step: 'constructor' }, REFUSED],
    ],
  ];
  for (const [row, [schema, ...cases]] of rows.entries())
    for (const [wire, expected] of cases) {
      const value = schema.read(wire);
      t.strictSame(value instanceof s.Invalid ? REFUSED : value, expected, `row ${row}: ${notation(wire)}`);
    }
});

t.test('a type number cannot be declared twice', async (t) => {
  for (const type of [GET, PROBE.type])
    t.throws(() => peerRpc('SECOND', type, { request: s.empty, reply: s.empty }), /assertion failed/);
});

t.test('a node has a handler for every RPC', async (t) => {
  const cluster = await Cluster.formed();
  cluster.crash('c');
  await cluster.run(20);
  const peer = await impostor(cluster);
  for (const { name, type } of declaredRpcs())
    t.matchStrict(
      brief(await cluster.until(peer.call(type, {}))),
      /^(result|BAD_REQUEST!|EPOCH_MISMATCH!)$/,
      name,
    );
});

async function linked(t: Test): Promise<{ cluster: Cluster; link: PeerLink }> {
  const links: PeerLink[] = [];
  const { start } = PeerLink.prototype;
  t.intercept(PeerLink.prototype, 'start', {
    value(this: PeerLink) {
      links.push(this);
      start.call(this);
    },
  });
  const cluster = await Cluster.formed();
  return { cluster, link: links.find(({ isUp }) => isUp)! };
}

function outcomeOf(cluster: Cluster, call: Promise<unknown>): Promise<string> {
  return cluster.until(
    call.then(
      () => 'sent',
      ({ code }) => code,
    ),
  );
}

t.test('a link sends an RPC only if its feature and its level allow it', async (t) => {
  const { cluster, link } = await linked(t);
  const outcome = (gate: Pick<PeerRpc, 'feature' | 'level'>) =>
    outcomeOf(cluster, link.call({ ...CONFIG_PULL, ...gate }, {}, 1000));
  t.equal(await outcome({ feature: 'backup', level: FEATURE_LEVEL_MAX }), 'sent');
  t.equal(await outcome({ feature: 'future' }), 'UNKNOWN_TYPE');
  t.equal(await outcome({ level: FEATURE_LEVEL_MAX + 1 }), 'UNKNOWN_TYPE');
});

t.test('every RPC has a number of the peer range', async (t) => {
  t.strictSame(
    declaredRpcs().filter(({ type }) => type < 0x40 || type > 0xbf),
    [],
  );
});

for (const type of [0x80, 0xbf])
  t.test(`a link carries an RPC with the number ${type}, and refuses it without a handler`, async (t) => {
    // The number may belong to a declared RPC, which then trades places with CONFIG_PULL.
    const owner = declaredRpcs().find((rpc) => rpc.type === type);
    if (owner !== undefined) t.intercept(owner, 'type', { value: CONFIG_PULL.type });
    t.intercept(CONFIG_PULL, 'type', { value: type });
    const { cluster, link } = await linked(t);
    t.equal(await outcomeOf(cluster, link.call(CONFIG_PULL, {}, 1000)), 'sent');
    let unused = 0xbe;
    while (declaredRpcs().some((rpc) => rpc.type === unused)) unused--;
    t.equal(await outcomeOf(cluster, link.call({ ...CONFIG_PULL, type: unused }, {}, 1000)), 'UNKNOWN_TYPE');
  });
