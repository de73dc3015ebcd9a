/** Transactions through the service layer of a virtual cluster. */

import { FROM_HTTP } from '../../src/base/origin.ts';
import { encodeValue, type Value } from '../../src/collections/collection.ts';
import type { TransactionView } from '../../src/transactions/view.ts';
import type { Cluster } from '../support/cluster.ts';
import { openSession } from '../support/sessions.ts';

export const bytes = (text: string) => Buffer.from(text);
export const text = (value: Value | undefined) => value && Buffer.from(encodeValue(value)).toString();

export function sessionOn(cluster: Cluster, name: string) {
  return openSession(cluster.machine(name).node!.host!, FROM_HTTP, 'test');
}

export function countersOn(cluster: Cluster, name: string) {
  return sessionOn(cluster, name).monitor().meters.transactions();
}

export type Session = ReturnType<typeof sessionOn>;

export const add = (view: TransactionView, key: string, by: number) =>
  Number(view.execute(bytes(key), { op: 'increment', by: String(by) }).value);

export const transfer = (session: Session, from: string, to: string) =>
  session.transact({ keys: [from, to].map(bytes), run: (view) => [add(view, from, -1), add(view, to, 1)] });

export async function get(session: Session, key: string) {
  return text((await session.execute(bytes(key), { op: 'get' })).result.entry?.value);
}

export async function snapshot(session: Session, keys: readonly string[]) {
  const outcome = await session.transact({
    keys: keys.map(bytes),
    isReadOnly: true,
    run: (view) => keys.map((key) => text(view.read(bytes(key)).value)),
  });
  return outcome.isCommitted ? outcome.result : [];
}
