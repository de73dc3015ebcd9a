/** Calls of every method on collections, with their exact result types, results and effects. */
import type { CollectionMethods } from '../../src/client/collections/collection-methods.ts';
import type { KvClient, Transaction } from '../../src/client/index.ts';

export type MethodName = keyof CollectionMethods<object, object>;
export type Methods = Pick<Transaction, MethodName>;

export interface Case {
  readonly call: (c: Methods) => Promise<unknown>;
  readonly result: unknown;
  /** The keys that differ from {@link INITIAL} afterwards. */
  readonly changes: Partial<Record<keyof typeof INITIAL, unknown>>;
}

export const INITIAL = {
  h: { type: 'hash', value: { a: '1', b: 'x' } },
  s: { type: 'set', value: ['a', 'b'] },
  t: { type: 'set', value: ['b'] },
  z: { type: 'zset', value: { a: '-inf', b: 1.5, c: 'inf' } },
  l: { type: 'list', value: ['a', 'b', 'a', 'c'] },
} as const;

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;

/** The result is a `Case` only if the call has exactly the result type `T`. */
function returning<T>() {
  return <R>(call: (c: Methods) => Promise<R>, result: T, changes: Case['changes'] = {}) =>
    ({ call, result, changes }) as Same<R, T> extends true ? Case : unknown;
}

const number = returning<number>();
const maybeNumber = returning<number | null>();
const boolean = returning<boolean>();
const nothing = returning<void>();
const text = returning<string | null>();
const texts = returning<string[]>();
const buffer = returning<Uint8Array | null>();
const buffers = returning<Uint8Array[]>();
const scoredOne = returning<[string, number] | null>();
const scored = returning<[string, number][]>();
const scoredBuffers = returning<[Uint8Array, number][]>();

const bytes = (value: string) => new TextEncoder().encode(value);
const [A, B, C, X] = [bytes('a'), bytes('b'), bytes('c'), bytes('x')];
const LOW: [string, number] = ['a', -Infinity];
const MIDDLE: [string, number] = ['b', 1.5];
const HIGH: [string, number] = ['c', Infinity];
const REVERSE = { reverse: true };
const LEFT = { end: 'left' } as const;
const hash = (fields: object) => ({ h: { ...INITIAL.h.value, ...fields } });
const scores = (members: object) => ({ z: { ...INITIAL.z.value, ...members } });
const list = (letters: string) => ({ l: [...letters] });

export const CASES: readonly Case[] = [
  number((c) => c.command<number>('SUNIONSTORE', 't', 's', 'none'), 2, { t: ['a', 'b'] }),
  buffers((c) => c.commandBuffer<Uint8Array[]>('ZRANGE', 'z', 0, 0), [A]),

  returning<[string, string][]>()((c) => c.hashScan('h', { match: 'a' }).toArray(), [['a', '1']]),
  returning<[Uint8Array, Uint8Array][]>()((c) => c.hashScanBuffers('h', { match: 'b' }).toArray(), [[B, X]]),
  texts((c) => c.setScan('s').toArray(), ['a', 'b']),
  buffers((c) => c.setScanBuffers('t').toArray(), [B]),
  scored((c) => c.sortedSetScan('z').toArray(), [LOW, MIDDLE, HIGH]),
  scoredBuffers((c) => c.sortedSetScanBuffers('z', { match: 'b' }).toArray(), [[B, 1.5]]),

  text((c) => c.hashGet('h', 'a'), '1'),
  text((c) => c.hashGet('h', '__proto__'), null),
  buffer((c) => c.hashGetBuffer('h', B), X),
  returning<(string | null)[]>()((c) => c.hashGetMany('h', ['b', 'q']), ['x', null]),
  returning<(Uint8Array | null)[]>()((c) => c.hashGetManyBuffers('h', ['b', 'q']), [X, null]),
  returning<Record<string, string>>()((c) => c.hashGetAll('h'), INITIAL.h.value),
  returning<[Uint8Array, Uint8Array][]>()(
    (c) => c.hashGetAllBuffers('h'),
    [
      [A, bytes('1')],
      [B, X],
    ],
  ),
  texts((c) => c.hashFields('h'), ['a', 'b']),
  buffers((c) => c.hashFieldsBuffers('h'), [A, B]),
  texts((c) => c.hashValues('h'), ['1', 'x']),
  buffers((c) => c.hashValuesBuffers('h'), [bytes('1'), X]),
  boolean((c) => c.hashExists('h', 'a'), true),
  number((c) => c.hashLength('h'), 2),
  number((c) => c.hashSet('h', { a: 2, c: 'y' }, { ttlMs: 600_000 }), 1, hash({ a: '2', c: 'y' })),
  number((c) => c.hashSet('h', 'c', 1, { expiresAtMs: 1e12 }), 1, { h: undefined }),
  number((c) => c.hashSet('h', {}), 0),
  boolean((c) => c.hashSetIfAbsent('h', 'a', 2), false),
  boolean((c) => c.hashSetIfAbsent('h', 'c', 2), true, hash({ c: '2' })),
  number((c) => c.hashDelete('h', ['a', 'q']), 1, { h: { b: 'x' } }),
  number((c) => c.hashIncrement('h', 'a'), 2, hash({ a: '2' })),
  returning<bigint>()((c) => c.hashIncrement('h', 'a', 2n), 3n, hash({ a: '3' })),
  number((c) => c.hashIncrementFloat('h', 'a', 1e-7), 1.0000001, hash({ a: '1.0000001' })),
  text((c) => c.hashGetAndDelete('h', 'a'), '1', { h: { b: 'x' } }),
  buffer((c) => c.hashGetAndDeleteBuffer('h', 'q'), null),
  boolean((c) => c.hashSetExpiring('h', { a: 2, c: 3 }, { ttlMs: 600_000 }), true, hash({ a: '2', c: '3' })),
  boolean((c) => c.hashSetExpiring('h', { a: 2, c: 3 }, { keepExpiry: true, if: 'absent' }), false),
  number((c) => c.hashExpire('h', ['a', 'q'], { expiresAtMs: 1e12 }), 1, { h: { b: 'x' } }),
  number((c) => c.hashExpire('h', [], { ttlMs: 1 }), 0),
  number((c) => c.hashPersist('h', 'a'), 0),
  text((c) => c.hashGetAndExpire('h', 'a', { expiresAtMs: 1e12 }), '1', { h: { b: 'x' } }),
  buffer((c) => c.hashGetAndExpireBuffer('h', B, { ttlMs: 600_000 }), X),
  maybeNumber((c) => c.hashTtl('none', 'a'), null),
  returning<(number | null)[]>()((c) => c.hashTtlMany('h', ['a', 'q']), [Infinity, null]),

  number((c) => c.setAdd('s', new Set(['a', 7])), 1, { s: ['7', 'a', 'b'] }),
  number((c) => c.setAdd('s', []), 0),
  number((c) => c.setDelete('s', A), 1, { s: ['b'] }),
  number((c) => c.setDelete('s', []), 0),
  boolean((c) => c.setHas('s', 'a'), true),
  returning<boolean[]>()((c) => c.setHasMany('s', ['q', 'a']), [false, true]),
  returning<boolean[]>()((c) => c.setHasMany('s', []), []),
  number((c) => c.setLength('s'), 2),
  texts((c) => c.setMembers('s'), ['a', 'b']),
  buffers((c) => c.setMembersBuffers('s'), [A, B]),
  texts((c) => c.setSample('t', 3), ['b']),
  buffers((c) => c.setSampleBuffers('t', 1), [B]),
  text((c) => c.setPop('t'), 'b', { t: undefined }),
  text((c) => c.setPop('none'), null),
  buffer((c) => c.setPopBuffer('t'), B, { t: undefined }),
  texts((c) => c.setPopMany('s', 3), ['a', 'b'], { s: undefined }),
  texts((c) => c.setPopMany('s', 0), []),
  buffers((c) => c.setPopManyBuffers('t', 1), [B], { t: undefined }),
  boolean((c) => c.setMove('s', 't', 'a'), true, { s: ['b'], t: ['a', 'b'] }),
  texts((c) => c.setUnion(['t', 's']), ['a', 'b']),
  texts((c) => c.setUnion([]), []),
  buffers((c) => c.setUnionBuffers(['t', 's']), [A, B]),
  texts((c) => c.setIntersection(['s', 't', 's']), ['b']),
  buffers((c) => c.setIntersectionBuffers(['s', 't']), [B]),
  texts((c) => c.setDifference(['s', 't']), ['a']),
  buffers((c) => c.setDifferenceBuffers(['s', 't']), [A]),

  number((c) => c.sortedSetAdd('z', 7, -Infinity), 1, scores({ 7: '-inf' })),
  number((c) => c.sortedSetAdd('z', { a: 1e21, c: 0 }, { if: 'GT' }), 0, scores({ a: 1e21 })),
  number((c) => c.sortedSetAdd('z', [], { if: 'NX' }), 0),
  number((c) => c.sortedSetIncrement('z', 'b'), 2.5, scores({ b: 2.5 })),
  number((c) => c.sortedSetIncrement('z', 'b', Infinity), Infinity, scores({ b: 'inf' })),
  number((c) => c.sortedSetDelete('z', ['a', 'c', 'q']), 2, { z: { b: 1.5 } }),
  number((c) => c.sortedSetDeleteRange('z', 0, -2), 2, { z: { c: 'inf' } }),
  number((c) => c.sortedSetDeleteByScore('z', { gte: 1.5 }), 2, { z: { a: '-inf' } }),
  maybeNumber((c) => c.sortedSetScore('z', 'a'), -Infinity),
  returning<(number | null)[]>()((c) => c.sortedSetScoreMany('z', ['c', 'q']), [Infinity, null]),
  maybeNumber((c) => c.sortedSetRank('z', 'a'), 0),
  maybeNumber((c) => c.sortedSetRank('z', 'a', REVERSE), 2),
  maybeNumber((c) => c.sortedSetRank('z', 'q'), null),
  number((c) => c.sortedSetLength('z'), 3),
  number((c) => c.sortedSetCount('z', { gt: -Infinity, lt: Infinity }), 1),
  scored((c) => c.sortedSetRange('z', 0, 1, REVERSE), [HIGH, MIDDLE]),
  scoredBuffers((c) => c.sortedSetRangeBuffers('z', -1, -1), [[C, Infinity]]),
  scored((c) => c.sortedSetRangeByScore('z', {}), [LOW, MIDDLE, HIGH]),
  scored((c) => c.sortedSetRangeByScore('z', { lte: 1.5 }, { ...REVERSE, offset: 1 }), [LOW]),
  scoredBuffers((c) => c.sortedSetRangeByScoreBuffers('z', { gt: 0 }, { limit: 1 }), [[B, 1.5]]),
  scoredOne((c) => c.sortedSetPop('z'), LOW, { z: { b: 1.5, c: 'inf' } }),
  scoredOne((c) => c.sortedSetPop('none'), null),
  returning<[Uint8Array, number] | null>()((c) => c.sortedSetPopBuffer('z', REVERSE), [C, Infinity], {
    z: { a: '-inf', b: 1.5 },
  }),
  scored((c) => c.sortedSetPopMany('z', 2, REVERSE), [HIGH, MIDDLE], { z: { a: '-inf' } }),
  scoredBuffers((c) => c.sortedSetPopManyBuffers('z', 1), [[A, -Infinity]], { z: { b: 1.5, c: 'inf' } }),

  number((c) => c.listPush('l', 'x'), 5, list('abacx')),
  number((c) => c.listPush('l', ['x', 'y'], LEFT), 6, list('yxabac')),
  number((c) => c.listPush('l', []), 4),
  text((c) => c.listPop('l'), 'c', list('aba')),
  buffer((c) => c.listPopBuffer('l', LEFT), A, list('bac')),
  texts((c) => c.listPopMany('l', 2), ['c', 'a'], list('ab')),
  returning<[string, string] | null>()((c) => c.listPopAny(['none', 'l']), ['l', 'c'], list('aba')),
  returning<[Uint8Array, Uint8Array] | null>()(
    (c) => c.listPopAnyBuffer(['l'], LEFT),
    [bytes('l'), A],
    list('bac'),
  ),
  texts((c) => c.listPopMany('none', 2), []),
  buffers((c) => c.listPopManyBuffers('l', 2, LEFT), [A, B], list('ac')),
  text((c) => c.listMove('l', 'l', 'left', 'right'), 'a', list('baca')),
  text((c) => c.listMove('none', 'l', 'left', 'right'), null),
  buffer((c) => c.listMoveBuffer('l', 'l', 'right', 'left'), C, list('caba')),
  number((c) => c.listLength('l'), 4),
  text((c) => c.listGet('l', -1), 'c'),
  buffer((c) => c.listGetBuffer('l', 1), B),
  texts((c) => c.listRange('l', 1, -2), ['b', 'a']),
  buffers((c) => c.listRangeBuffers('l', 0, 1), [A, B]),
  maybeNumber((c) => c.listIndexOf('l', 'c'), 3),
  nothing((c) => c.listSet('l', 1, 'x'), undefined, list('axac')),
  boolean((c) => c.listInsert('l', 'after', 'b', 'x'), true, list('abxac')),
  boolean((c) => c.listInsert('l', 'before', 'q', 'x'), false),
  number((c) => c.listDelete('l', 'a'), 2, list('bc')),
  number((c) => c.listDelete('l', 'a', { limit: 1 }), 1, list('bac')),
  number((c) => c.listDelete('l', 'a', { limit: 0 }), 0),
  nothing((c) => c.listTrim('l', 1, 2), undefined, list('ba')),
];

/** Only compiled. */
export function mistypedCalls(kv: KvClient, tx: Transaction): unknown[] {
  return [
    // @ts-expect-error A wider result type does not pass as exact.
    maybeNumber((c) => c.listLength('l'), 4) satisfies Case,
    // @ts-expect-error A score is a number.
    kv.sortedSetAdd('z', { a: '1' }),
    // @ts-expect-error The bounds have other names.
    kv.sortedSetCount('z', { min: 1 }),
    // @ts-expect-error A list has no such end.
    kv.listPop('l', { end: 'top' }),
    // @ts-expect-error A delete sets no expiry.
    kv.setDelete('s', 'a', { ttlMs: 1 }),
    // @ts-expect-error A write has no read quorum.
    kv.setPop('s', { r: 1 }),
    // @ts-expect-error A transaction cannot wait.
    tx.listPop('l', { waitMs: 1 }),
    // @ts-expect-error Only the whole transaction has a timeout.
    tx.setLength('s', { timeoutMs: 1 }),
  ];
}
