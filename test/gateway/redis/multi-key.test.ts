/** Redis transactions and commands on several keys, on a virtual cluster. */
import t, { type Test } from 'tap';
import { show } from '../../clients/resp-reply.ts';
import { Cluster, type ClusterOptions } from '../../support/cluster.ts';
import { IS_LONG, inLong } from '../../support/long.ts';
import { RespClient } from '../../support/resp-client.ts';
import { SecuredRig } from './secured-rig.ts';

const NO_PERMISSION = '-NOPERM No permissions to access a key';

async function start(options: ClusterOptions = {}) {
  const cluster = await Cluster.formed(options);
  return { cluster, client: await RespClient.connect(cluster, 'a') };
}

/** Sends the lines at once, and returns the last reply. The caller lets time pass. */
async function lastOf(client: RespClient, ...lines: readonly string[]): Promise<string> {
  return show((await Promise.all(lines.map((line) => client.ask(...line.split(' '))))).at(-1)!);
}

/** Runs lines of the form `command => reply`. */
async function check(t: Test, client: RespClient, dialogue: string): Promise<void> {
  for (const line of dialogue.trim().split(/\s*\n\s*/)) {
    const [command, reply] = line.split(' => ') as [string, string];
    t.equal(await client.run(...command.split(' ')), reply, command);
  }
}

t.test('RENAME and COPY carry the TTL, and MSETNX and BITOP set none', async (t) => {
  const { client } = await start({ nodes: ['a'] });
  await check(
    t,
    client,
    `RENAME a b => -ERR no such key
    COPY a b => :0
    SET a abc PXAT 4000000000000 => +OK
    SET b old EX 100 => +OK
    RENAME a a => +OK
    RENAMENX a a => :0
    RENAMENX a b => :0
    COPY a b => :0
    COPY a a => -ERR source and destination objects are the same
    COPY a b DB 16 => -ERR DB index is out of range
    COPY a b DB 0 REPLACE => :1
    PEXPIRETIME b => :4000000000000
    RENAMENX b c => :1
    PEXPIRETIME c => :4000000000000
    MSETNX d 1 c 1 => :0
    MSETNX d 1 e 2 d a => :1
    MGET a b c d e => ["abc", $-1, "abc", "a", "2"]
    RENAME e c => +OK
    TTL c => :-1
    BITOP OR a a c => :3
    MGET a e => ["sbc", $-1]
    TTL a => :-1
    BITOP XOR b a d a a a => :3
    BITPOS b 1 => :1
    BITPOS b 1 1 => :-1
    BITOP AND b none other => :0
    EXISTS b => :0`,
  );
});

t.test('a source and a destination need different access', async (t) => {
  const rig = await SecuredRig.formed();
  await rig.admin.lines('MSET r 1 rw 2');
  await check(
    t,
    await rig.user('u', '%R~r %W~w* ~rw +@all'),
    `COPY r w => :1
    COPY r w => :0
    COPY w rw => ${NO_PERMISSION}
    COPY rw r => ${NO_PERMISSION}
    BITOP OR w r rw => :1
    BITOP OR rw r w => ${NO_PERMISSION}
    BITOP NOT r rw => ${NO_PERMISSION}
    RENAME r w => ${NO_PERMISSION}
    RENAME w rw => ${NO_PERMISSION}
    RENAME rw r => ${NO_PERMISSION}
    RENAMENX rw w => :0
    RENAME rw w => +OK
    MSETNX w1 1 w2 2 => :1
    MULTI => +OK
    GET r => +QUEUED
    DEL w1 w2 => +QUEUED
    EXEC => ["1", :2]`,
  );
  t.matchStrict(
    await rig.admin.run('COMMAND', 'INFO', 'bitop'),
    /\+OW, \+update.*"index", :2.*\+RO, \+access.*"index", :3/,
  );

  const client = await rig.user('v', '~* +@all');
  await client.lines('MULTI', 'SET x 1', 'SET y 1', 'SET z 1');
  await rig.admin.lines('ACL SETUSER v resetkeys ~x ~z');
  t.matchStrict(await client.run('EXEC'), /^\[\+OK, -NOPERM ACLs rules changed [^,]*, \+OK\]$/);
  t.equal(await rig.admin.run('MGET', 'x', 'y', 'z'), '["1", $-1, "1"]');
});

t.test('readers never see part of a transaction, and repeated runs count once', async (t) => {
  const { cluster, client } = await start({ delayMs: [0.1, 5], options: { redisMultikey: 'atomic' } });
  const ROUNDS = inLong(12, 4);
  const connect = (node: string) => RespClient.connect(cluster, node);
  const writers = await Promise.all(['a', 'b', 'c'].map(connect));
  const readers = await Promise.all(['a', 'b', 'c'].map(connect));
  await client.lines('MSET x 0 y 0', 'CONFIG RESETSTAT');
  const unexpected: string[] = [];
  const expect = (reply: string, pattern: RegExp) => pattern.test(reply) || unexpected.push(reply);
  let isWriting = true;
  const write = async (writer: RespClient): Promise<void> => {
    for (let i = 0; i < ROUNDS; i++) {
      expect(
        await lastOf(writer, 'MULTI', 'INCR x', 'INCRBY x no', 'INCR y', 'EXEC'),
        /^\[(:\d+), -ERR .*, \1\]$/,
      );
      expect(await lastOf(writer, i % 2 === 0 ? 'MSET p 1 q 1' : 'DEL p q'), /^(\+OK|:0|:2)$/);
    }
  };
  const reads: readonly (readonly [readonly string[], RegExp])[] = [
    [['MGET x y'], /^\[("\d+"), \1\]$/],
    [['MULTI', 'GET x', 'GET y', 'EXEC'], /^\[("\d+"), \1\]$/],
    [['EXISTS p q'], /^:[02]$/],
  ];
  const reading = reads.map(async ([lines, pattern], i) => {
    while (isWriting) expect(await lastOf(readers[i]!, ...lines), pattern);
  });
  await cluster.until(Promise.all(writers.map(write)));
  isWriting = false;
  await cluster.until(Promise.all(reading));
  t.strictSame(unexpected, []);
  t.equal(await client.run('MGET', 'x', 'y'), `["${3 * ROUNDS}", "${3 * ROUNDS}"]`);
  const info = await client.run('INFO', 'commandstats', 'errorstats');
  t.matchStrict(info, new RegExp(`cmdstat_incr:calls=${2 * ROUNDS},`));
  t.matchStrict(info, new RegExp(`cmdstat_incrby:calls=${ROUNDS},[^\\\\]*failed_calls=${ROUNDS}\\b`));
  t.matchStrict(info, new RegExp(`errorstat_ERR:count=${ROUNDS}\\b`));
});

if (IS_LONG)
  t.test('a transaction over the limits is refused, unless it only reads', async (t) => {
    const { cluster, client } = await start({
      nodes: ['a'],
      options: {
        plainStringBytesMax: Infinity,
        transactionLimits: { large: { keysMax: 400, writtenBytesMax: 12_000_000 } },
      },
    });
    const keys = Array.from({ length: 401 }, (_, i) => `k${i}`).join(' ');
    const exec = (...lines: string[]) => cluster.until(lastOf(client, 'MULTI', ...lines, 'EXEC'));
    t.matchStrict(await exec('SET k0 1', `DEL ${keys}`), /^-EXECABORT .*400 keys/);
    t.equal(await exec(`EXISTS ${keys}`), '[:0]');
    t.matchStrict(await exec('SETRANGE a 7000000 x', 'SETRANGE b 7000000 x'), /^-EXECABORT .* bytes/);
    t.equal(await client.run('EXISTS', 'a', 'b', 'k0'), ':0');
    await client.lines('SETRANGE a 1000000 x');
    t.matchStrict(await exec('SET b 1', `MGET${' a'.repeat(300)}`), /^-EXECABORT .*the values exceed/);
    t.equal(await client.run('EXISTS', 'b'), ':0');
  });

if (IS_LONG)
  t.test(
    'an EXEC that is cut off reports a correct outcome, and aborts the commands behind it',
    async (t) => {
      const { cluster, client } = await start({ delayMs: [1, 1] });
      const outcomes = new Set<string>();
      for (let cutMs = 1; cutMs < 20; cutMs += 2) {
        const [a, b] = [`a${cutMs}`, `b${cutMs}`];
        const sent = ['MULTI', `SET ${a} 1`, `SET ${b} 1`, 'EXEC', 'GET other'].map((line) =>
          lastOf(client, line),
        );
        await cluster.run(cutMs);
        cluster.isolate('a');
        const [exec, next] = (await cluster.until(Promise.all(sent))).slice(3) as [string, string];
        cluster.heal();
        await cluster.linked();
        const values = await client.run('MGET', a, b);
        const outcome = exec.endsWith('; it may have happened') ? 'unknown' : exec.split(/[ ,]/)[0]!;
        outcomes.add(outcome);
        if (outcome === 'unknown') t.matchStrict([next, values], [/^-ABORTED/, /^\[(.*), \1\]$/]);
        else t.equal(values, outcome === '[+OK' ? '["1", "1"]' : '[$-1, $-1]', exec);
      }
      t.strictSame([...outcomes].sort(), ['-EXECABORT', '[+OK', 'unknown']);
    },
  );

t.test('QUORAL MULTIKEY selects the mode until RESET', async (t) => {
  const { client } = await start({ nodes: ['a'] });
  await check(
    t,
    client,
    `QUORAL MULTIKEY => "atomic"
    QUORAL MULTIKEY other => -ERR syntax error
    QUORAL MULTIKEY independent => +OK
    QUORAL MULTIKEY => "independent"
    RESET => +RESET
    QUORAL MULTIKEY => "atomic"`,
  );
});
