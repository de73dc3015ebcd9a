/** The methods on streams, alone and in transactions. */
import t from 'tap';
import { StreamMethods } from '../../src/client/collections/stream-methods.ts';
import { pause } from '../../src/ports/pause.ts';
import { codeBlocks, readPage } from '../docs/pages.ts';
import { Cluster } from '../support/cluster.ts';
import type { Methods } from './collection-cases.ts';
import { connected, outcome } from './on-cluster.ts';

type Call = (c: Methods) => Promise<unknown>;

const cluster = await Cluster.formed({ nodes: ['a'] });
const [ADA, BOB] = [
  { group: 'g', consumer: 'ada' },
  { group: 'g', consumer: 'bob' },
];
const entry = (n: number) => ({ id: `${n}-0`, fields: { n: String(n) } });
const FIRST_AS_BYTES = { id: '1-0', fields: [[Uint8Array.of(110), Uint8Array.of(49)]] };

/** Each step sees the writes of those before it. */
const STEPS: [Call, unknown][] = [
  [(c) => c.streamRead('s'), []],
  [(c) => c.streamReadGroup('s', ADA), /NOGROUP/],
  [(c) => c.streamCreateGroup('s', 'g'), undefined],
  [(c) => c.streamCreateGroup('s', 'g'), /^BAD_REQUEST: .*already exists/],
  ...[1, 2, 3, 4].map((n): [Call, string] => [(c) => c.streamAdd('s', { n }, { id: `${n}` }), `${n}-0`]),
  [(c) => c.streamRange('s', '(1', '3'), [entry(2), entry(3)]],
  [(c) => c.streamRange('s', '-', '+', { reverse: true, limit: 1 }), [entry(4)]],
  [(c) => c.streamRangeBuffers('s', '-', '1'), [FIRST_AS_BYTES]],
  [(c) => c.streamRead('s', { after: '2-0', limit: 1 }), [entry(3)]],
  [(c) => c.streamReadBuffers('s', { limit: 1 }), [FIRST_AS_BYTES]],
  [(c) => c.streamReadGroupBuffers('s', ADA, { limit: 1 }), [FIRST_AS_BYTES]],
  [(c) => c.streamReadGroup('s', ADA), [entry(2), entry(3), entry(4)]],
  [(c) => c.streamClaim('s', BOB, { idleMs: 60_000 }), { entries: [], cursor: undefined }],
  [
    (c) => c.streamClaimBuffers('s', BOB, { idleMs: 0, limit: 1 }),
    { entries: [FIRST_AS_BYTES], cursor: '2-0' },
  ],
  [(c) => c.streamClaim('s', BOB, { idleMs: 0, cursor: '4-0' }), { entries: [entry(4)], cursor: undefined }],
  [
    async (c) => (await c.streamPending('s', 'g', { after: '3-0' })).map((each) => ({ ...each, idleMs: 0 })),
    [{ id: '4-0', consumer: 'bob', idleMs: 0, deliveries: 2 }],
  ],
  [(c) => c.streamAck('s', 'g', ['2-0', '9-0']), 1],
  [(c) => c.streamAck('s', 'g', []), 0],
  [(c) => c.streamDelete('s', '3-0'), 1],
  [(c) => c.streamReadGroup('s', ADA, { after: '0' }), [{ id: '3-0', fields: {} }]],
  [(c) => c.streamDeleteConsumer('s', BOB), 2],
  [(c) => c.streamDeleteGroup('s', 'g'), true],
  [(c) => c.streamTrim('s', { minId: '2' }), 1],
  [(c) => c.streamAdd('s', { n: 5 }, { maxLength: 1, ttlMs: 60_000 }), /^\d{10,}-0$/],
  [(c) => c.streamLength('s'), 1],
  [async (c) => (await c.command<{ length: number }>('XINFO', 'STREAM', 's')).length, 1],
  [(c) => c.streamAdd('s', {}), /^BAD_REQUEST: wrong number of arguments/],
  [(c) => c.streamAdd('s', { n: 1 }, { id: 'MAXLEN' }), /^BAD_REQUEST: the id of an entry/],
  [(c) => c.streamTrim('s', {}), /^BAD_REQUEST: specify maxLength or minId/],
  [(c) => c.streamTrim('s', { maxLength: 0, minId: '1' }), /^BAD_REQUEST: specify at most one/],
  [(c) => c.streamRead('s', { limit: 0 }), /^BAD_REQUEST: limit must be/],
  [(c) => c.streamReadGroup('s', 'g' as never), /^BAD_REQUEST: a consumer must be/],
];

t.test('every method has a step', async (t) => {
  const names = Object.getOwnPropertyNames(StreamMethods.prototype);
  t.strictSame(
    names.filter((name) => !STEPS.some(([call]) => String(call).includes(`.${name}(`))),
    ['constructor'],
  );
});

for (const [db, way] of [
  [1, 'alone'],
  [2, 'in a transaction'],
] as const)
  t.test(`each method returns its result ${way}`, async (t) => {
    const kv = await connected(cluster, 'library', { db });
    for (const [call, expected] of STEPS) {
      const result = await outcome(cluster, way === 'alone' ? call(kv) : kv.transaction(call));
      if (expected instanceof RegExp) t.matchStrict(result, expected, String(call));
      else t.strictSame(result, expected, String(call));
    }
  });

t.test('a transaction commits the generated ids that it has seen', async (t) => {
  const kv = await connected(cluster);
  const seen = kv.transaction(async (tx) => {
    tx.streamAdd('s', { n: '*' }, { id: '1' });
    tx.streamAdd('s', { n: '*' }, { maxLength: 9, approximate: true });
    const read = () => tx.streamRange('s', '-', '+');
    return Promise.all([read(), pause(cluster.clock, 2).then(read)]);
  });
  cluster.network.setDelay('library', 'a', [5, 5]);
  const reads = await outcome(cluster, seen);
  const stored = await outcome(cluster, kv.streamRange('s', '-', '+'));
  t.strictSame(reads, [stored, stored]);
  t.matchStrict(stored, [{ fields: { n: '*' } }, { fields: { n: '*' } }]);
});

t.test("the manual's example runs twice, and delivers each entry once", async (t) => {
  const kv = await connected(cluster, 'library', { db: 3 });
  const code = codeBlocks(readPage('cli/docs/client.md'), 'ts').find((each) =>
    each.includes('streamCreateGroup'),
  );
  const example = new Function('kv', 'console', `return (async () => {${code}})()`);
  const printed: unknown[] = [];
  for (let i = 0; i < 2; i++)
    await cluster.until(example(kv, { log: (line: unknown) => printed.push(line) }));
  t.strictSame(printed, [{ item: 'tea' }, { item: 'tea' }]);
});

t.test('ifAbsent ignores no other error, and is refused in a transaction', async (t) => {
  const kv = await connected(cluster, 'library', { db: 4 });
  await cluster.until(kv.set('text', 'v'));
  const ifAbsent = true;
  const refused: [() => Promise<unknown>, RegExp][] = [
    [() => kv.streamCreateGroup('text', 'g', { ifAbsent }), /^WRONG_TYPE/],
    [
      () => kv.streamCreateGroup('BUSYGROUP s', 'g', { ifAbsent, after: 'x' }),
      /^BAD_REQUEST: Invalid stream ID/,
    ],
    // @ts-expect-error: the types refuse it too.
    [() => kv.transaction((tx) => tx.streamCreateGroup('s', 'g', { ifAbsent })), /ifAbsent does not work/],
  ];
  for (const [call, error] of refused) t.matchStrict(await outcome(cluster, call()), error);
});
