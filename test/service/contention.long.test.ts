/** Writes of any kind to one hot key through several nodes neither fail nor starve each other, with a node down too. */
import t from 'tap';
import { Cluster } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';

const KEY = 'hot';
const INCR = ['INCR', KEY];
const EXPIRE = ['EXPIRE', KEY, '600'];
const CLIENTS_PER_NODE = 4;
/** Longer than a key stays forwarded, so that contention has to be detected again. */
const DURATION_MS = 12_000;

for (const [title, commands, downs] of [
  ['INCR and EXPIRE', [INCR, EXPIRE], ['a', 'b', 'c']],
  ['INCR and EXPIRE in a transaction', [['MULTI'], INCR, EXPIRE, ['EXEC']], ['a']],
] as const)
  for (const down of downs)
    t.test(`${title}, with ${down} down`, async (t) => {
      const cluster = await Cluster.formed({ delayMs: [2, 8] });
      cluster.crash(down);
      await cluster.run(5000);
      const live = cluster.names.filter((name) => name !== down);
      const endMs = cluster.clock.monotonicMs() + DURATION_MS;
      const errors: unknown[] = [];
      const repeat = async (client: RespClient): Promise<number> => {
        let rounds = 0;
        for (; cluster.clock.monotonicMs() < endMs; rounds++) {
          const replies = await Promise.all(commands.map((command) => client.ask(...command)));
          errors.push(...replies.filter((reply) => reply === undefined || reply.kind === 'error'));
        }
        return rounds;
      };
      const clients: RespClient[][] = [[], []];
      for (const [i, name] of live.entries())
        for (let n = 0; n < CLIENTS_PER_NODE; n++) clients[i]!.push(await RespClient.connect(cluster, name));
      const roundsThrough = async (each: RespClient[]) =>
        (await Promise.all(each.map(repeat))).reduce((sum, n) => sum + n);
      const [first, second] = (await cluster.until(Promise.all(clients.map(roundsThrough)))) as [
        number,
        number,
      ];
      t.strictSame(errors, []);
      t.ok(Math.max(first, second) <= 3 * Math.min(first, second), `${first} and ${second} rounds`);
      t.equal(await clients[0]![0]!.run('GET', KEY), `"${first + second}"`);
    });
