/**
 * The same random streams of commands to Redis and to a cluster of three nodes: every reply must be the same, byte for byte,
 * but for what `differential/intended-differences.ts` names. QUORAL_DIFFERENTIAL_SEED replaces the fixed seeds;
 * QUORAL_DIFFERENTIAL_ROUNDS says how many rounds, QUORAL_DIFFERENTIAL_FINDINGS how many differing ones are shown.
 */

import t from 'tap';
import { inFull, inLong } from '../support/long.ts';
import { fixedSeeds } from '../support/seeds.ts';
import { startWithTinyPages } from './differential/collections/run.ts';
import { exchangeWith } from './differential/exchange.ts';
import { withoutUnknownNames } from './differential/intended-differences.ts';
import { runRounds } from './differential/run.ts';
import { SCRIPT_CASES } from './differential/script-cases.ts';
import { encodeCommand, RespClient } from './resp-client.ts';
import { show } from './resp-reply.ts';
import { startRedis, startServers } from './servers.ts';
import { testWith } from './tools.ts';

const ROUNDS = Number(process.env.QUORAL_DIFFERENTIAL_ROUNDS ?? inFull(500, inLong(100, 15)));
const { QUORAL_DIFFERENTIAL_SEED: GIVEN } = process.env;
const SEEDS =
  GIVEN === undefined ? fixedSeeds('differential').slice(0, inLong(undefined, 1)) : [Number(GIVEN)];
const FINDINGS = Number(process.env.QUORAL_DIFFERENTIAL_FINDINGS ?? 3);

// With tiny pages, an edited string above 64 bytes is a tree.
for (const [seed, start] of [
  ...SEEDS.map((seed) => [seed, startServers] as const),
  [SEEDS[0]! + 1, startWithTinyPages] as const,
])
  testWith(
    t,
    ['redis-server'],
    `seed ${seed}: ${ROUNDS} random rounds are answered as Redis answers them`,
    async (t) => {
      const [redis, quoral] = await Promise.all([startRedis(t), start(t)]);
      const result = await runRounds({
        seed,
        rounds: ROUNDS,
        redis: redis.addresses,
        quoral: quoral.addresses,
        // Each tiny page repeats its key, so one write can queue 100 MB. The node rightly replies BUSY until it has stored that.
        quoralExchange: exchangeWith(quoral.addresses, start === startWithTinyPages),
        differencesMax: FINDINGS,
      });
      t.comment(`${result.commands} commands in ${result.rounds} rounds`);
      for (const difference of result.report) t.fail('answered otherwise', { diff: difference });
      t.equal(result.rounds, ROUNDS, `all rounds were run (QUORAL_DIFFERENTIAL_SEED=${seed})`);
    },
  );

testWith(t, ['redis-server'], 'a table of scripts is answered as Redis answers it', async (t) => {
  const servers = await Promise.all([startRedis(t), startServers(t)]);
  for (const protocol of [2, 3]) {
    const [redis, quoral] = await Promise.all(
      servers.map(async ({ addresses }) => {
        const client = await RespClient.open(t, addresses[0]!);
        await client.command('HELLO', protocol);
        await client.command('MSET', 's:text', 'text', 's:number', '9007199254740993');
        client.send(Buffer.concat(SCRIPT_CASES.map(encodeCommand)));
        const replies = await client.replies(SCRIPT_CASES.length);
        return replies.map(
          (reply, i) => `${SCRIPT_CASES[i]!.join(' ')} => ${show(withoutUnknownNames(reply))}`,
        );
      }),
    );
    t.strictSame(quoral, redis, `RESP${protocol}`);
  }
});
