/** Typed views, on a real node that runs on a virtual clock. */
import { runInNewContext } from 'node:vm';
import t from 'tap';
import * as v from 'valibot';
import { z } from 'zod';
import type { StandardSchema, TransactionView, View } from '../../src/client/index.ts';
import { pause } from '../../src/ports/pause.ts';
import { Cluster } from '../support/cluster.ts';
import { connected, outcome } from './on-cluster.ts';

const cluster = await Cluster.formed({ nodes: ['a'] });
const kv = await connected(cluster, 'library', { db: 2 });
const see = (promise: Promise<unknown>) => outcome(cluster, promise);
const Order = z.object({ seats: z.int().positive() });
/** Takes as many milliseconds as its value says, and refuses odd ones. */
const Slow = z.number().refine((ms) => pause(cluster.clock, ms).then(() => ms % 2 === 0));

t.test('a view stores JSON, and its methods work on the client and in a transaction', async (t) => {
  type Value = z.infer<typeof Order>;
  const story = async (view: View<Value> | TransactionView<Value>) => {
    const orders = view as TransactionView<Value>;
    const seen: unknown[] = [
      await orders.get(['ada', 1]),
      await orders.setIfPresent(['ada', 1], { seats: 9 }),
    ];
    await orders.set(['ada', 1], { seats: 1 }, { ttlMs: 60_000 });
    seen.push(await orders.setIfAbsent(['ada', 1], { seats: 9 }));
    seen.push(await orders.update(['ada', 1], (order) => ({ seats: order!.seats + 1 })));
    seen.push(await orders.update(['ada', 1], () => undefined), (await orders.ttl(['ada', 1]))! <= 60_000);
    await orders.compareAndSet(['ada', 2], null, { seats: 3 });
    seen.push(
      await orders.expire(['ada', 2], { ttlMs: 5000 }),
      (await orders.getWithVersion(['ada', 2])).value,
    );
    await orders.set(['ada', 3], { seats: 4 });
    await orders.delete(['ada', 3]);
    seen.push(await orders.update(['ada', 2], () => null));
    return [...seen, await orders.getMany([1, 2, 3].map((id) => ['ada', id]))];
  };
  const expected = [null, null, null, { seats: 2 }, undefined, true, true, { seats: 3 }, null];
  for (const run of [story, (view: View<Value>) => kv.transaction((tx) => story(view.in(tx)))]) {
    const orders = kv.view('order', { value: Order });
    t.strictSame(await see(run(orders)), [...expected, [{ seats: 2 }, null, null]]);
    t.equal(await see(kv.get('order:ada##a1')), '{"seats":2}');
    const { version } = await cluster.until(orders.getWithVersion(['ada', 1]));
    t.equal(await see(orders.compareAndDelete(['ada', 1], version!)), true);
  }
});

t.test('listings follow the order of the parts, within their bounds', async (t) => {
  const view = kv.view<number, [string, number]>('list', { key: [String, Number] });
  for (const user of ['a', 'a1', 'a#']) for (const id of [10, -3, 9]) await see(view.set([user, id], id));
  await see(kv.view('list2').set(['a', 1], 1));
  const keys = async (options: Parameters<typeof view.list>[0]) =>
    (await view.list(options).toArray()).map(({ key }) => key.join(' '));
  t.strictSame(await see(keys({ prefix: ['a'], reverse: true })), ['a 10', 'a 9', 'a -3']);
  t.strictSame(await see(keys({ from: ['a', 10], to: ['a1'] })), ['a 10', 'a# -3', 'a# 9', 'a# 10']);
  t.strictSame(await see(keys({ after: ['a#', 10], limit: 2, pageSize: 1 })), ['a1 -3', 'a1 9']);
  t.strictSame([await see(view.count()), await see(view.count({ prefix: ['a'] }))], [9, 3]);
});

t.test('a watch yields typed events, and close ends a waiting loop', async (t) => {
  const view = kv.view('watched', { value: Order });
  await see(view.set(['ada', 1], { seats: 1 }, { ttlMs: 1000 }));
  for (const watch of [view.watch(), view.watch({ prefix: ['ada'] }), view.watch(['ada', 1])]) {
    t.hasStrict(await see(watch.next()), { value: { key: ['ada', 1], value: { seats: 1 } } });
    const waiting = watch.next();
    watch.close();
    t.hasStrict(await see(waiting), { done: true });
  }
  await using watch = view.watch(['ada', 1]);
  await see(watch.next());
  t.hasStrict(await see(watch.next()), { value: { value: null, expiresAtMs: null } });
});

t.test('whatever another program stored under the prefix is refused by name', async (t) => {
  const view = kv.view('foreign', { value: Order });
  const cases: [() => Promise<unknown>, string][] = [
    [() => kv.set('foreign:k', 'text'), 'invalid value: .*JSON'],
    [() => kv.set('foreign:k', Uint8Array.of(0x22, 0xff, 0x22)), 'invalid value: .*utf-8'],
    [() => kv.set('foreign:k', '{"seats":"2"}'), 'invalid value: seats: '],
    [() => kv.delete('foreign:k').then(() => kv.setAdd('foreign:k', 'm')), 'set'],
  ];
  for (const [write, cause] of cases) {
    await see(write());
    const reads = [
      view.get(['k']),
      view.update(['k'], () => null),
      view.list().toArray(),
      view.watch().next(),
    ];
    for (const seen of await cluster.until(Promise.allSettled(reads)))
      t.matchStrict(seen, { reason: { code: 'WRONG_TYPE', message: new RegExp(`${cause}.*`) } });
    for (const read of reads) t.matchStrict(await see(read), /"foreign:k"/);
  }
  await see(kv.setMany({ 'other:a b': '1', 'null:k': 'null' }));
  t.matchStrict(await see(kv.view('other').list().toArray()), /^WRONG_TYPE: "other:a b" has the prefix/);
  t.matchStrict(await see(kv.view('null').get(['k'])), /^WRONG_TYPE: "null:k" .* absent key/);
});

t.test('a value that the codec would change is refused with its path', async (t) => {
  const [json, packed] = [kv.view('json'), kv.view('packed', { codec: 'msgpack' })];
  const circle: unknown[] = [];
  circle.push(circle);
  const neither: [unknown, RegExp][] = [
    [undefined, /absent key/],
    [null, /absent key/],
    [{ a: [1, undefined] }, /undefined at a.1;/],
    [{ a: 5n }, /the bigint at a;/],
    [new Map([[1, 2]]), /the Map;/],
    [{ a: new (class Money {})() }, /the Money at a;/],
    [Object.create({ inherited: 1 }), /the Object;/],
    [{ toJSON: () => 1 }, /the function at toJSON;/],
    [new Date(Number.NaN), /the Date;/],
    [circle, /circular/],
  ];
  const onlyPacked = [Number.NaN, [Number.POSITIVE_INFINITY], { at: new Date(5) }, Uint8Array.of(1)];
  const onlyJson = ['\uD800', `\uFEFF${'x'.repeat(300)}`, { constructor: 1 }, JSON.parse('{"__proto__":1}')];
  for (const [view, kept, refused] of [
    [json, onlyJson, onlyPacked],
    [packed, onlyPacked, onlyJson],
  ] as const) {
    const copy = (value: unknown) => see(view.set(['k'], value!).then(() => view.get(['k'])));
    for (const [value, cause] of neither) t.matchStrict(await copy(value), cause);
    for (const value of refused) t.matchStrict(await copy(value), /^BAD_REQUEST: invalid value for "\w+:k"/);
    for (const value of [...kept, false, 0, '', { a: null }]) t.strictSame(await copy(value), value);
    t.strictSame(await copy(runInNewContext('({ a: [1], b: undefined })')), { a: [1] });
  }
});

t.test("a user's codec stores what the built-in ones cannot", async (t) => {
  const codec = {
    encode: (n: bigint) => String(n),
    decode: (bytes: Uint8Array) => BigInt(`${Buffer.from(bytes)}`),
  };
  const view = kv.view('big', { codec });
  t.equal(await see(view.update(['k'], () => 2n ** 70n).then(() => view.get(['k']))), 2n ** 70n);
  const broken = kv.view('big', { codec: { ...codec, encode: () => null as never } });
  t.matchStrict(await see(broken.update(['k'], () => 1n)), /^BAD_REQUEST: .*codec must return/);
});

t.test(
  'a read returns the output of the write: no transform runs twice, and no default changes',
  async (t) => {
    let ids = 0;
    const cents = z.number().transform((n) => n * 100);
    const date = v.pipe(
      v.string(),
      v.transform((text) => new Date(text)),
    );
    const cases: [StandardSchema, input: object, stored: string, output: unknown][] = [
      [z.object({ s: z.string().trim() }), { s: ' a', secret: 1 }, '{"s":"a"}', { s: 'a' }],
      [
        z.object({ cents, id: z.int().default(() => ++ids) }),
        { cents: 2, secret: 1 },
        '{"cents":2,"id":1}',
        { cents: 200, id: 1 },
      ],
      [v.object({ at: date }), { at: '2027' }, '{"at":"2027"}', { at: new Date('2027') }],
      [z.object({ at: z.coerce.date() }), { at: 5 }, '{"at":5}', { at: new Date(5) }],
      [z.object({ a: z.int() }).transform(async ({ a }) => ({ b: a })), { a: 1 }, '{"a":1}', { b: 1 }],
    ];
    for (const [value, input, stored, output] of cases) {
      const view = kv.view('shape', { value });
      await see(view.delete(['k']));
      t.strictSame(await see(view.update(['k'], () => input)), output);
      t.strictSame([await see(kv.get('shape:k')), await see(view.get(['k']))], [stored, output]);
    }
    const refused: [StandardSchema, RegExp][] = [
      [z.string().transform(() => ++ids), /another result each time/],
      [z.string().transform(() => null), /absent key/],
      [
        v.pipe(
          v.string(),
          v.transform((text) => BigInt(text)),
        ),
        /Cannot convert x/,
      ],
      [v.object({ a: v.string() }), /Expected Object/],
    ];
    for (const [value, cause] of refused)
      t.matchStrict(
        await see(kv.view('shape', { value }).set(['k'], 'x')),
        new RegExp(`^BAD_REQUEST: .*${cause.source}`),
      );
  },
);

t.test('calls on one key keep their order while an async schema runs', async (t) => {
  const [one, two] = [kv.view('slow', { value: Slow }), kv.view('slow', { value: Slow })];
  const calls = [one.set(['k'], 80), one.set(['k'], 1), two.set(['k'], 2), one.get(['k'])];
  t.matchStrict(await see(Promise.allSettled(calls)), [
    { status: 'fulfilled' },
    { reason: { code: 'BAD_REQUEST' } },
    { status: 'fulfilled' },
    { value: 2 },
  ]);
  t.equal(await see(one.get(['k'])), 2);
});

t.test('listings, transactions and plain calls follow a write whose async schema runs', async (t) => {
  const view = kv.view('slow.plain', { value: Slow });
  const calls = [
    view.set(['k'], 80),
    view.count(),
    kv.transaction((tx) => view.in(tx).get(['k'])),
    kv.get(view.keyOf(['k'])),
  ];
  t.strictSame(await see(Promise.all(calls).then((results) => results.slice(1))), [1, 80, '80']);
});

t.test('a listing in a transaction sees a write whose async schema runs', async (t) => {
  const view = kv.view('slow.own', { value: Slow });
  const seen = kv.transaction(async (tx) => {
    const own = view.in(tx);
    const [, count, entries] = await Promise.all([own.set(['k'], 80), own.count(), own.list().toArray()]);
    return [count, entries.length];
  });
  t.strictSame(await see(seen), [1, 1]);
});

t.test('a transaction never commits without one of its writes', async (t) => {
  const [orders, slow] = [kv.view('whole', { value: Order }), kv.view('whole.slow', { value: Slow })];
  const cases: [Parameters<typeof kv.transaction>[0], RegExp][] = [
    [(tx) => void orders.in(tx).set(['k'], { seats: 0 }), /^BAD_REQUEST: .*"whole:k": seats/],
    [(tx) => void orders.in(tx).delete([0.5]), /^BAD_REQUEST: invalid key/],
    [
      (tx) =>
        slow
          .in(tx)
          .set(['k'], 1)
          .catch(() => 0),
      /^BAD_REQUEST: invalid value/,
    ],
    [(tx) => void slow.in(tx).setIfAbsent(['k'], 50), /^BAD_REQUEST: .*async validation; await/],
  ];
  for (const [write, error] of cases) {
    const seen = await see(kv.transaction((tx) => [tx.set('marker', '1'), write(tx)][1]));
    t.matchStrict([seen, await see(kv.exists('marker'))], [error, false]);
  }
  await see(kv.transaction((tx) => slow.in(tx).set(['k'], 4)));
  t.equal(await see(slow.get(['k'])), 4);
});

t.test('a listing in a transaction has its own writes, and a count enforces a limit', async (t) => {
  const view = kv.view<number, [string, number]>('limited');
  const add = (id: number) =>
    kv.transaction(async (tx) => {
      if ((await view.in(tx).count({ prefix: ['ada'] })) === 2) return [];
      view.in(tx).set(['ada', id], id);
      return view
        .in(tx)
        .list({ from: ['ada', id], to: ['ada', id + 1] })
        .toArray();
    });
  const added = (await cluster.until(Promise.all([1, 2, 3, 4, 5].map(add)))).flat();
  t.strictSame(
    added.map(({ key, value, version }) => [key[1] === value, version]),
    [
      [true, null],
      [true, null],
    ],
  );
  t.equal(await see(view.count()), 2);
});

t.test('only an awaited conditional write counts as a read', async (t) => {
  const view = kv.view<number>('lazy');
  for (const isAwaited of [false, true]) {
    let runs = 0;
    await see(
      kv.transaction(async (tx) => {
        const stored = view.in(tx).setIfAbsent([`${isAwaited}`], 1);
        if (isAwaited) await stored;
        if (++runs === 1) await view.set([`${isAwaited}`], 2);
      }),
    );
    t.equal(runs, isAwaited ? 2 : 1);
  }
});

t.test('a mistaken option is refused', async (t) => {
  const mistakes = [{ schema: Order }, { value: JSON }, { codec: 'yaml' }, { key: ['string'] }, { ttlMs: 5 }];
  for (const options of mistakes) t.throws(() => kv.view('v', options as never), { code: 'BAD_REQUEST' });
  t.throws(() => kv.view('v').in(kv as never), { code: 'BAD_REQUEST' });
  t.matchStrict(await see(kv.view('v').set(['k'], 1, { ttl: 5 } as never)), /did you mean ttlMs/);
});
