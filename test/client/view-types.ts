/** The compiler checks this file: the types that views infer, and the calls that they reject. */
import * as v from 'valibot';
import { z } from 'zod';
import type { Key, KvClient } from '../../src/client/index.ts';

type Same<A, B> = [A, B] extends [B, A] ? (0 extends 1 & A ? false : true) : false;
declare function typeOf<A>(value: A): { is<B>(same: Same<A, B>): void };

export async function views(kv: KvClient) {
  const Order = z.object({ seats: z.int().default(1), at: z.string().transform((text) => new Date(text)) });
  type Order = { seats: number; at: Date };
  const orders = kv.view('order', { key: [String, Number], value: Order });
  await orders.set(['ada', 1], { at: '2027' }, { ttlMs: 5 });
  typeOf(await orders.get(['ada', 1])).is<Order | null>(true);
  typeOf(await orders.update(['ada', 1], () => ({ at: '' }))).is<Order>(true);
  typeOf(await orders.update(['ada', 1], async (old) => old && { at: '' })).is<Order | null>(true);
  for await (const { key, value } of orders.list({ prefix: ['ada'], from: ['ada', 2] })) {
    typeOf([key[0], key[1], value] as const).is<readonly [string, number, Order]>(true);
    await orders.list({ after: key }).toArray();
  }
  for await (const { value } of orders.watch({ prefix: ['ada'] })) typeOf(value).is<Order | null>(true);
  typeOf(await kv.transaction((tx) => orders.in(tx).setIfAbsent(['a', 1], { at: '' }))).is<true | null>(true);

  typeOf(await kv.view('v', { value: v.array(v.string()) }).get([1])).is<string[] | null>(true);
  typeOf(await kv.view('v', { codec: { encode: (n) => `${n}`, decode: () => 1n as bigint } }).get([1])).is<
    bigint | null
  >(true);
  typeOf(await kv.view('v').get([1])).is<unknown>(true);
  typeOf((await kv.view<number>('v').list().toArray())[0]!.key).is<Key>(true);
  const typed = kv.view<{ n: number } | null, [string, number]>('v');

  // @ts-expect-error a write takes the schema's input
  await orders.set(['ada', 1], { at: new Date() });
  // @ts-expect-error so does the result of an update
  await orders.update(['ada', 1], (order) => order);
  // @ts-expect-error a part has the wrong type
  await orders.get(['ada', '1']);
  // @ts-expect-error a part is missing
  await typed.get(['ada']);
  // @ts-expect-error a prefix starts at the first part
  await typed.count({ prefix: [1] });
  // @ts-expect-error a whole key is no prefix
  await typed.count({ prefix: ['ada', 1] });
  // @ts-expect-error null stands for an absent key
  await typed.set(['ada', 1], null);
  // @ts-expect-error two expiries
  await typed.set(['ada', 1], { n: 1 }, { ttlMs: 1, expiresAtMs: 1 });
  // @ts-expect-error the key option contradicts the type
  kv.view<number, [string]>('v', { key: [Number] });
  // @ts-expect-error the transaction sets the timeout
  await kv.transaction((tx) => typed.in(tx).get(['ada', 1], { timeoutMs: 5 }));
}
