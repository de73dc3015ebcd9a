/** Field TTLs on a coordinator that waits for its pages. All times are virtual. */
import t from 'tap';
import { expiryRig, names, timed } from './rig.ts';

t.test('a request that loads pages does not chase the clock through the deadlines', async (t) => {
  // A node that is no replica needs a round trip for each page, and each of these deadlines has its own.
  const { cluster, run } = await expiryRig({ nodes: ['a', 'b', 'c', 'd'], delayMs: [2, 2] });
  for (const [key, waitMs, command] of [
    ['expiring', 1050, 'HLEN expiring'],
    ['renewed', 0, 'HPEXPIRE renewed 1050 FIELDS 1 kept'],
  ] as const) {
    await run('a', `HSET ${key} kept v`);
    await cluster.run(20);
    const stranger = cluster.names.find((node) => cluster.storedBytes(node, key) === undefined)!;
    const fields = names(300).map((field, i) => timed(key, 1000 + 3 * i, 1, field.padEnd(100, '.')));
    await run(stranger === 'a' ? 'b' : 'a', 'MULTI', ...fields, 'EXEC');
    await cluster.run(waitMs);
    const startMs = cluster.clock.monotonicMs();
    t.matchStrict((await run(stranger, command))[0], /:\d/);
    const virtualMs = cluster.clock.monotonicMs() - startMs;
    t.ok(virtualMs < 400, `${command} ends long before the last deadline: ${virtualMs} ms`);
    await run('a', `DEL ${key}`);
  }
});
