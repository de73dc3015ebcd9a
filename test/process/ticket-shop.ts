/** Runs two copies of the manual's ticket shop on three nodes, kills a node during the sale, and audits the result. */
import type { Test } from 'tap';
import { RealCluster } from '../support/real-cluster.ts';
import { type ProgramName, startProgram } from './program.ts';

const SEATS = 60;
const TICKETS_PER_USER = 2;

export async function checkTicketShop(t: Test, program: ProgramName): Promise<void> {
  const cluster = await RealCluster.start(t, 3);
  const kv = await cluster.client();
  const shops = cluster.addresses.slice(0, 2).map((address) => startProgram(t, program, [address]));
  // The first shop knows only the node that dies, until it has connected.
  await shops[0]!.says(/user\d+: /);
  await cluster.kill('n1');
  const tickets = kv.view<{ id: string; user: string }, [string, number]>('ticket');
  t.comment(`${await tickets.count()} tickets were sold before the kill`);
  for (const shop of shops) {
    t.strictSame([(await shop.ended()).code, shop.stderr], [0, '']);
    t.matchStrict(shop.stdout.toString(), new RegExp(`sold ${SEATS} of ${SEATS}\n$`));
  }

  const sold = await tickets.list().toArray();
  t.strictSame(
    sold.map(({ key }) => key[1]),
    Array.from({ length: SEATS }, (_, i) => i + 1),
  );
  const stored = sold.map(({ key, value }) => `${value.user}: seat ${key[1]}`).sort();
  const confirmed = shops.flatMap(({ stdout }) => stdout.toString().match(/^user\d+: seat \d+$/gm) ?? []);
  t.strictSame(confirmed.sort(), stored, 'each seat was confirmed once, to its owner');
  const index = await kv.view('owned').list().toArray();
  t.strictSame(index.map(({ key }) => `${key[0]}: seat ${key[2]}`).sort(), stored, 'the index agrees');
  const counts = [...Map.groupBy(sold, ({ value }) => value.user).values()].map(({ length }) => length);
  t.equal(Math.max(...counts), TICKETS_PER_USER);
}
