/**
 * A ticket shop that never oversells, however many copies of it run, and even if a node fails.
 * Copy it into a project that has `quoral-client`, start a cluster with `kvd dev`, and run:
 *
 *     node ticket-shop.mts 127.0.0.1:7400
 *
 * It lets a crowd of customers order more tickets than a concert has seats.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, KvError } from 'quoral-client';

const SEATS = 60;
const TICKETS_PER_USER = 2;
const CUSTOMERS = 40;
const ATTEMPTS = 10;

interface Order {
  id: string;
  user: string;
  concert: string;
}
type Outcome = { seat: number } | { refused: 'sold out' | 'limit reached' };

await using kv = await connect(process.argv[2] ?? '127.0.0.1:7400');

/** The sold seats, by concert and seat number. To check the values too, pass a Zod or Valibot schema as `value`. */
const tickets = kv.view<Order, [concert: string, seat: number]>('ticket');
/** An index of the tickets by their owners. Its values are the ids of the orders. */
const owned = kv.view<string, [user: string, concert: string, seat: number]>('owned');
/** The outcome of each recent order, so that a repeated order buys no second ticket. */
const outcomes = kv.view<Outcome, [orderId: string]>('outcome');

/** The client runs the callback again if another order changes anything that it has read, listed or counted. */
function place(order: Order): Promise<Outcome> {
  const { id, user, concert } = order;
  return kv.transaction<Outcome>(async (tx) => {
    const [earlier, count, [last]] = await Promise.all([
      outcomes.in(tx).get([id]),
      owned.in(tx).count({ prefix: [user, concert] }),
      tickets
        .in(tx)
        .list({ prefix: [concert], reverse: true, limit: 1 })
        .toArray(),
    ]);
    if (earlier !== null) return earlier;
    if (count >= TICKETS_PER_USER) return { refused: 'limit reached' };
    const seat = (last?.key[1] ?? 0) + 1;
    if (seat > SEATS) return { refused: 'sold out' };

    await tickets.in(tx).set([concert, seat], order);
    await owned.in(tx).set([user, concert, seat], id);
    await outcomes.in(tx).set([id], { seat }, { ttlMs: 24 * 3_600_000 });
    return { seat };
  });
}

/** If a node fails during the commit, the order may have taken effect. Its id makes another attempt safe. */
async function buy(user: string, concert: string): Promise<Outcome> {
  const order = { id: randomUUID(), user, concert };
  for (let attempt = 1; ; attempt++) {
    try {
      return await place(order);
    } catch (error) {
      const isTransient =
        error instanceof KvError &&
        (!error.definite || error.code === 'CONFLICT' || error.code === 'TIMEOUT');
      if (!isTransient || attempt === ATTEMPTS) throw error;
      await sleep(100 * attempt);
    }
  }
}

// Each customer tries to beat the limit by ordering from three browser tabs at once. Two customers shop at a time.
const queue = Array.from({ length: CUSTOMERS }, (_, i) => `user${i + 1}`).values();
async function serve(): Promise<void> {
  for (const user of queue)
    await Promise.all(
      [1, 2, 3].map(async () => {
        const outcome = await buy(user, 'gala');
        console.log(`${user}: ${'seat' in outcome ? `seat ${outcome.seat}` : outcome.refused}`);
      }),
    );
}
await Promise.all([serve(), serve()]);

for await (const { key } of owned.list({ prefix: ['user1'] })) console.log(`user1 owns ${key[1]} ${key[2]}`);
console.log(`sold ${await tickets.count({ prefix: ['gala'] })} of ${SEATS}`);
