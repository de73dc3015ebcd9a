/** Checks what a subscriber received against the transactions that published it. */

/** A transaction that increments counters, and publishes its id. */
export interface Published {
  readonly id: string;
  /** Its transactions are listed in the order in which it sent them. */
  readonly connection: string;
  /** If it committed, the new value of each counter, which gives the order of the commits on that key. */
  readonly outcome: ReadonlyMap<string, number> | 'failed' | 'unknown';
}

/** These rules hold under any fault. @param received ids, in the order of their arrival. */
export function findWrongMessages(sent: readonly Published[], received: readonly string[]): string[] {
  const outcomes = new Map(sent.map(({ id, outcome }) => [id, outcome]));
  const seen = new Set<string>();
  const problems: string[] = [];
  for (const id of received) {
    if (seen.has(id)) problems.push(`${id} arrived twice`);
    if ((outcomes.get(id) ?? 'failed') === 'failed') problems.push(`${id} arrived, but did not commit`);
    seen.add(id);
  }
  return problems;
}

/** These rules hold while no node fails. */
export function findMisorderedMessages(sent: readonly Published[], received: readonly string[]): string[] {
  const places = new Map(sent.map(({ id }, place) => [id, place]));
  const latest = new Map<string, { id: string; rank: number }>();
  const problems: string[] = [];
  const follow = (order: string, id: string, rank: number) => {
    const before = latest.get(order);
    if (before !== undefined && before.rank > rank)
      problems.push(`${id} arrived after ${before.id}, against the order of ${order}`);
    else latest.set(order, { id, rank });
  };
  for (const id of received) {
    const place = places.get(id);
    if (place === undefined) continue;
    const { connection, outcome } = sent[place]!;
    if (typeof outcome === 'string') continue;
    follow(`connection ${connection}`, id, place);
    for (const [key, count] of outcome) follow(`the commits on ${key}`, id, count);
  }
  const arrived = new Set(received);
  for (const { id, outcome } of sent)
    if (typeof outcome !== 'string' && !arrived.has(id)) problems.push(`${id} committed, but never arrived`);
  return problems;
}
