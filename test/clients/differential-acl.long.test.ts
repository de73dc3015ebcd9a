/**
 * AUTH and ACL on Redis and on real nodes: the categories, fixed dialogues, and random commands under random rules.
 * `cli/docs/redis.md` lists the deliberate differences.
 */

import { createHash } from 'node:crypto';
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { COMMANDS } from '../../src/gateway/redis/commands/all.ts';
import type { Random } from '../../src/ports/random.ts';
import { CATEGORIES } from '../../src/service/access/permission.ts';
import { inFull } from '../support/long.ts';
import { inWordsOfRedis70 } from './differential/later-wordings.ts';
import { randomCommand } from './differential/random-commands.ts';
import { oneIn, pick } from './differential/random-words.ts';
import { RespClient, type Word } from './resp-client.ts';
import { type Reply, show } from './resp-reply.ts';
import { PASSWORD, startSecuredNodes } from './secured-nodes.ts';
import { startRedis } from './servers.ts';
import { testWith } from './tools.ts';

const SEED = Number(process.env.QUORAL_DIFFERENTIAL_SEED ?? 1);
const ROUNDS = Number(process.env.QUORAL_DIFFERENTIAL_ROUNDS ?? inFull(300, 60));
const COMMANDS_PER_ROUND = 40;
/** The commands that Redis 7.0 also has outside Sentinel mode. */
const SHARED = COMMANDS.all()
  .filter(({ since }) => Number.parseFloat(since) <= 7)
  .map(({ permission }) => permission.name)
  .filter((name) => !/^(quoral|sentinel)/.test(name));
const PATTERNS = ['key:*', 'key:1*', 'key:?', 'key:[12]?', '*1', 'float:*', 'key:3', '?', '\\[*', 'k*'];
/** Redis lets a user with only write access to a key run these. A node requires read access. */
const DESCRIBES_KEY = /^(exists|touch|type|strlen|watch|object|memory)$/i;
const REFUSAL = /^-(EXECABORT .*)?(NOPERM|NOAUTH|WRONGPASS)/;

const SHA256_OF_ABC = createHash('sha256').update('abc').digest('hex');

const BEFORE_LOGIN = `
  GET k; GET; PING; EXEC; MULTI; ACL WHOAMI; HELLO; HELLO 3; HELLO 4; AUTH; AUTH wrong; AUTH a b c; AUTH nobody x
  HELLO 3 AUTH default wrong; AUTH ${PASSWORD}; ACL WHOAMI; AUTH wrong; PING
  RESET; PING; AUTH default ${PASSWORD}`;

const USERS = `
  ACL; ACL NOTHING; ACL CAT; ACL CAT nothing; ACL CAT a b; ACL GENPASS 0; ACL GENPASS 4097; ACL GENPASS x; ACL GENPASS 1 2
  ACL LOG RESET; ACL LOG; ACL LOG x; ACL LOG -1; ACL LOG 1 2; ACL GETUSER u; ACL DELUSER u; ACL SETUSER u; ACL GETUSER u
  ACL USERS; AUTH u x; ACL SETUSER u on nopass %R~a* %W~b* ~c &news +get; ACL GETUSER u; ACL SETUSER u %W~a* allchannels
  ACL GETUSER u; ACL SETUSER u +nothing; ACL SETUSER u +@nothing; ACL SETUSER u %X~a; ACL SETUSER u allkeys ~a
  ACL SETUSER u -nothing; ACL SETUSER u &a; ACL GETUSER u; ACL DRYRUN nobody GET a; ACL DRYRUN u NOTHING; ACL DRYRUN u GET
  ACL DRYRUN u CONFIG NOTHING; ACL DRYRUN u CONFIG; ACL DRYRUN u COMMAND; ACL DRYRUN u AUTH x; ACL DRYRUN u GET b
  CLIENT KILL USER u; CLIENT KILL USER nobody
  ACL SETUSER u >one >two <one; AUTH u one; AUTH u two; ACL WHOAMI; GET b; MULTI; EXEC; AUTH ${PASSWORD}
  ACL SETUSER u resetpass #${SHA256_OF_ABC} +@all
  AUTH u two; AUTH u abc; MULTI; GET b; EXEC; MULTI; GET a; ACL SETUSER u -ping; PING; EXEC; AUTH ${PASSWORD}
  ACL SETUSER u off; AUTH u abc; ACL DELUSER u u nobody; ACL USERS`;

const CHANNELS = `
  ACL SETUSER c on nopass +@all &news:*; ACL DRYRUN c PUBLISH x m; ACL DRYRUN c SUBSCRIBE news:1 x; ACL DRYRUN c PSUBSCRIBE news:*
  ACL DRYRUN c PSUBSCRIBE news:1*; ACL DRYRUN c SSUBSCRIBE x; ACL DRYRUN c UNSUBSCRIBE x; AUTH c x; PUBLISH news:1 x; PUBLISH x m
  SPUBLISH x m; SUBSCRIBE news:1 x; PSUBSCRIBE *; UNSUBSCRIBE x; EVAL return(redis.pcall('publish','x','m')) 0
  MULTI; ACL SETUSER c resetchannels; PUBLISH news:1 m; EXEC; AUTH ${PASSWORD}; ACL DELUSER c`;

/** A connection to Redis and one to a node. */
type Pair = readonly [redis: RespClient, quoral: RespClient];

function both(pair: Pair, ...words: readonly Word[]): Promise<Reply[]> {
  return Promise.all(pair.map((client) => client.command(...words)));
}

async function shown(pair: Pair, ...words: readonly Word[]): Promise<string[]> {
  return (await both(pair, ...words)).map(show).map(inWordsOfRedis70);
}

function randomRules(random: Random): string[] {
  const some = (max: number, draw: () => string) => Array.from({ length: random.below(max + 1) }, draw);
  const kind = () => pick(random, ['~', '~', '%R~', '%W~', '%RW~']);
  const subject = () => (oneIn(random, 2) ? `@${pick(random, CATEGORIES)}` : pick(random, SHARED));
  return [
    ...some(4, () => kind() + pick(random, PATTERNS)),
    ...(oneIn(random, 4) ? [`${kind()}*`] : []),
    pick(random, ['+@all', '+@all', '+@fast', '+@write', '-@all']),
    ...some(8, () => pick(random, ['+', '-']) + subject()),
  ];
}

/** Whether a node deliberately refuses what Redis allows. */
function isStricter(name: string, rules: readonly string[], reply: string): boolean {
  // These reach other databases, from which a user without SELECT is excluded.
  if (/^(flushall|move|copy)$/i.test(name) && reply.includes("the 'select' command")) return true;
  if (/^flush(all|db)$/i.test(name)) return reply.includes('read and write all keys');
  return DESCRIBES_KEY.test(name) && / to access /.test(reply) && rules.some((rule) => rule.startsWith('%W'));
}

await testWith(t, ['redis-server'], 'AUTH and ACL', async (t) => {
  const [redis, nodes] = await Promise.all([startRedis(t), startSecuredNodes(t, 2, false)]);
  const connect = async (node: number): Promise<Pair> => [
    await RespClient.open(t, redis.addresses[0]!),
    await RespClient.open(t, nodes.addresses[node]!),
  ];
  const admin = await connect(0);
  await admin[0].command('CONFIG', 'SET', 'requirepass', PASSWORD);
  await both(admin, 'AUTH', PASSWORD);

  await t.test('each category has the same commands', async (t) => {
    for (const category of CATEGORIES) {
      const [theirs, ours] = (await shown(admin, 'ACL', 'CAT', category)).map((reply) =>
        SHARED.filter((name) => reply.includes(`"${name}"`)),
      );
      t.strictSame(ours, theirs, category);
    }
  });

  await t.test('fixed dialogues have the same replies', async (t) => {
    const pair = await connect(0);
    for (const line of `${BEFORE_LOGIN}${USERS}${CHANNELS}`.trim().split(/\s*[;\n]\s*/)) {
      const [theirs, ours] = await shown(pair, ...line.split(' '));
      t.equal(ours, theirs, line);
    }
  });

  await t.test('every command of Redis can be denied', async (t) => {
    const names = show(await admin[0].command('COMMAND', 'LIST')).match(/(?<=")[\w|-]+(?=")/g)!;
    t.ok(names.includes('client|pause'));
    t.strictSame(await shown(admin, 'ACL', 'SETUSER', 'denied', ...names.map((name) => `-${name}`)), [
      '+OK',
      '+OK',
    ]);
  });

  await t.test(`seed ${SEED}: random rules permit the same commands`, async (t) => {
    const random = new SeededRandom(SEED);
    const user = await connect(0);
    const differences: string[] = [];
    let refused = 0;
    await both(admin, 'ACL', 'SETUSER', 'random', 'on', '>password');
    await both(user, 'AUTH', 'random', 'password');
    for (let round = 0; round < ROUNDS; round++) {
      // Unlike in Redis, a user who loses SELECT also loses the database that it has selected.
      await both(admin, 'ACL', 'SETUSER', 'random', '+select');
      await both(user, 'SELECT', '0');
      const rules = randomRules(random);
      const compare = (words: readonly Word[], name: string, [theirs, ours]: readonly string[]): void => {
        if (theirs === ours || isStricter(name, rules, ours!)) return;
        differences.push(
          `${rules.join(' ')}: ${words.join(' ').slice(0, 100)}: Redis ${theirs}, Quoral ${ours}`,
        );
      };
      const change = ['ACL', 'SETUSER', 'random', 'resetkeys', '-@all', ...rules];
      compare(change, 'acl', await shown(admin, ...change));
      for (let i = 0; i < COMMANDS_PER_ROUND; i++) {
        const words = randomCommand(random);
        const name = words[0]!.toString();
        // These would change the user.
        if (/^(auth|hello|reset)$/i.test(name)) continue;
        compare(['DRYRUN', ...words], name, await shown(admin, 'ACL', 'DRYRUN', 'random', ...words));
        // Other replies may differ, because scans show only readable keys. `differential.test.ts` compares them.
        const outcomes = (await shown(user, ...words)).map((reply) => (REFUSAL.test(reply) ? reply : 'ran'));
        compare(words, name, outcomes);
        if (outcomes[1] !== 'ran') refused++;
      }
    }
    t.strictSame(differences.slice(0, 5), []);
    await both(admin, 'ACL', 'SETUSER', 'random', '+acl|whoami');
    t.strictSame(await shown(user, 'ACL', 'WHOAMI'), ['"random"', '"random"'], 'the user is still logged in');
    const share = refused / (ROUNDS * COMMANDS_PER_ROUND);
    t.ok(share > 0.1 && share < 0.9, `both outcomes are common: ${share.toFixed(2)} refused`);
  });

  await t.test('deleting a user closes its connection, also on another node', async (t) => {
    await both(admin, 'ACL', 'SETUSER', 'gone', 'on', '>password', '+ping');
    const pair = await connect(1);
    t.strictSame(await shown(pair, 'AUTH', 'gone', 'password'), ['+OK', '+OK']);
    t.strictSame(await shown(admin, 'ACL', 'DELUSER', 'gone'), [':1', ':1']);
    await Promise.all(pair.map((client) => client.closed()));
    t.matchStrict(await shown(await connect(1), 'AUTH', 'gone', 'password'), [/^-WRONGPASS/, /^-WRONGPASS/]);
  });
});
