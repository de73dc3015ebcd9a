/** A workload of transactions that move elements between collections of all types. */
import type { Test } from 'tap';
import type { KvClient, Transaction } from '../../src/client/index.ts';

const ELEMENTS = [...'abcdefghijkl'];

/** Each resolves with the element that it moved, if there was one. */
const MOVES: readonly ((tx: Transaction) => Promise<string | null>)[] = [
  async (tx) => {
    const element = await tx.setPop('pool');
    if (element !== null) tx.listPush('waiting', element);
    return element;
  },
  (tx) => tx.listMove('waiting', 'active', 'left', 'right'),
  async (tx) => {
    const element = await tx.listPop('active');
    if (element !== null) await tx.sortedSetAdd('delayed', element, 1);
    return element;
  },
  async (tx) => {
    const [first] = await tx.sortedSetRange('delayed', 0, 0);
    if (first === undefined) return null;
    tx.sortedSetDeleteRange('delayed', 0, 0);
    tx.setAdd('pool', first[0]);
    return first[0];
  },
];

/** Reads one key at a time, so that only the commit's validation makes it a snapshot. */
async function census(tx: Transaction): Promise<string> {
  const parts = [
    await tx.setMembers('pool'),
    await tx.listRange('waiting', 0, -1),
    await tx.listRange('active', 0, -1),
    (await tx.sortedSetRange('delayed', 0, -1)).map(([member]) => member),
  ];
  return parts.flat().sort().join();
}

export async function moveConcurrently(t: Test, clients: readonly KvClient[], rounds: number): Promise<void> {
  const kv = clients[0]!;
  await kv.setAdd('pool', ELEMENTS);
  const seen = new Set<string>();
  let [runs, moved] = [0, 0];
  const work = async (client: KvClient) => {
    for (let i = 0; i < rounds; i++) {
      const element = await client.transaction((tx) => {
        runs++;
        tx.hashIncrement('counts', 'commits');
        return MOVES[i % MOVES.length]!(tx);
      });
      if (element !== null) moved++;
      if (client === kv) seen.add(await kv.transaction(census));
    }
  };
  await Promise.all(clients.map(work));
  const total = clients.length * rounds;
  t.strictSame([...seen.add(await kv.transaction(census))], [ELEMENTS.join()]);
  t.strictSame([moved, await kv.hashGet('counts', 'commits')], [total, String(total)]);
  t.ok(runs > total, 'some transactions conflicted');
}
