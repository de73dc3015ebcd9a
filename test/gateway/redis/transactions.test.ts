/** MULTI and EXEC over a cluster of three nodes, compared with the replies of Redis 7. */
import t from 'tap';
import { COMMANDS } from '../../../src/gateway/redis/commands/all.ts';
import { show } from '../../clients/resp-reply.ts';
import { Cluster } from '../../support/cluster.ts';
import { inLong } from '../../support/long.ts';
import { longTest } from '../../support/long-test.ts';
import { encodeCommand, RespClient } from '../../support/resp-client.ts';

const NO_INTEGER = '-ERR value is not an integer or out of range';
const ABORTED = '-EXECABORT Transaction discarded because of previous errors.';
const NOT_ALLOWED = '-ERR Command not allowed inside a transaction';
const NO_ARGUMENTS = (name: string) => `-ERR wrong number of arguments for '${name}' command`;

/** What is sent over one connection, and its replies. */
const TABLES: Readonly<Record<string, readonly (readonly [command: string, reply: string])[]>> = {
  'commands that change one key': [
    ['MULTI', '+OK'],
    ['SET k 5 EX 100', '+QUEUED'],
    ['INCR k', '+QUEUED'],
    ['INCRBY k x', '+QUEUED'],
    ['APPEND k a', '+QUEUED'],
    ['INCR k', '+QUEUED'],
    ['GET k', '+QUEUED'],
    ['TTL k', '+QUEUED'],
    ['PERSIST k', '+QUEUED'],
    ['TTL k', '+QUEUED'],
    ['ECHO you', '+QUEUED'],
    ['SET k 1 NX GET', '+QUEUED'],
    ['GETSET k 1.5', '+QUEUED'],
    ['INCRBYFLOAT k 0.1', '+QUEUED'],
    ['EXEC', `[+OK, :6, ${NO_INTEGER}, :2, ${NO_INTEGER}, "6a", :100, :1, :-1, "you", "6a", "6a", "1.6"]`],
    ['GET k', '"1.6"'],
    ['EXEC', '-ERR EXEC without MULTI'],
  ],
  'commands that take several steps elsewhere': [
    ['MULTI', '+OK'],
    ['MSET k x k foobar', '+QUEUED'],
    ['MSET k 1 k', '+QUEUED'],
    ['MGET k k', '+QUEUED'],
    ['EXISTS k k', '+QUEUED'],
    ['TOUCH k', '+QUEUED'],
    ['BITCOUNT k', '+QUEUED'],
    ['BITCOUNT k 1', '+QUEUED'],
    ['DEL k k', '+QUEUED'],
    ['UNLINK k', '+QUEUED'],
    ['EXISTS k', '+QUEUED'],
    ['BITCOUNT k 1', '+QUEUED'],
    [
      'EXEC',
      `[+OK, ${NO_ARGUMENTS('mset')}, ["foobar", "foobar"], :2, :1, :26, -ERR syntax error, :1, :0, :0, -ERR syntax error]`,
    ],
    ['EXISTS k', ':0'],
  ],
  'positions beyond 2^53': [
    ['MULTI', '+OK'],
    ['SET k foobar', '+QUEUED'],
    ['GETRANGE k 3 9223372036854775807', '+QUEUED'],
    ['BITCOUNT k -9223372036854775808 -1', '+QUEUED'],
    ['EXEC', '[+OK, "bar", :26]'],
  ],
  'errors at queue time': [
    ['MULTI', '+OK'],
    ['SET k 1', '+QUEUED'],
    ['GET', NO_ARGUMENTS('get')],
    ['SET k 2', '+QUEUED'],
    ['EXEC', ABORTED],
    ['GET k', '$-1'],
    ['MULTI', '+OK'],
    ['FOO', "-ERR unknown command 'FOO', with args beginning with: "],
    ['EXEC', ABORTED],
    ['MULTI', '+OK'],
    ['CONFIG FOO', "-ERR unknown subcommand 'FOO'. Try CONFIG HELP."],
    ['EXEC', ABORTED],
    ['MULTI', '+OK'],
    ['SHUTDOWN', NOT_ALLOWED],
    ['FLUSHALL', NOT_ALLOWED],
    ['EXEC', ABORTED],
    ['MULTI', '+OK'],
    ['EXEC x', `-EXECABORT Transaction discarded because of: ${NO_ARGUMENTS('exec').slice(5)}`],
    ['EXEC', '-ERR EXEC without MULTI'],
  ],
  'what cannot be inside, and what ends it': [
    ['DISCARD', '-ERR DISCARD without MULTI'],
    ['MULTI', '+OK'],
    ['MULTI', '-ERR MULTI calls can not be nested'],
    ['WATCH k', '-ERR WATCH inside MULTI is not allowed'],
    ['UNWATCH', '+QUEUED'],
    ['EXEC', '[+OK]'],
    ['MULTI', '+OK'],
    ['SET k 1', '+QUEUED'],
    ['DISCARD', '+OK'],
    ['MULTI', '+OK'],
    ['SET k 1', '+QUEUED'],
    ['RESET', '+RESET'],
    ['EXEC', '-ERR EXEC without MULTI'],
    ['GET k', '$-1'],
    ['MULTI', '+OK'],
    ['EXEC', '[]'],
  ],
  'several keys': [
    ['MSET a 1 b 2', '+OK'],
    ['MULTI', '+OK'],
    ['GET a', '+QUEUED'],
    ['PING', '+QUEUED'],
    ['MGET b none', '+QUEUED'],
    ['DBSIZE x', NO_ARGUMENTS('dbsize')],
    ['DISCARD', '+OK'],
    ['MULTI', '+OK'],
    ['GET a', '+QUEUED'],
    ['PING', '+QUEUED'],
    ['MGET b none', '+QUEUED'],
    ['KEYS a', '+QUEUED'],
    ['EXEC', '["1", +PONG, ["2", $-1], ["a"]]'],
    ['MULTI', '+OK'],
    ['SET a 3', '+QUEUED'],
    ['KEYS a', '+QUEUED'],
    ['EXEC', '[+OK, ["a"]]'],
    ['GET a', '"3"'],
    ['MULTI', '+OK'],
    ['SET a x EX 100', '+QUEUED'],
    ['INCR a', '+QUEUED'],
    ['INCR b', '+QUEUED'],
    ['ECHO between', '+QUEUED'],
    ['RENAME a c', '+QUEUED'],
    ['RENAME a c', '+QUEUED'],
    ['PTTL c', '+QUEUED'],
    ['MSETNX d 1 b 1', '+QUEUED'],
    ['MSET e 5 f 6', '+QUEUED'],
    ['DEL f none f', '+QUEUED'],
    ['EXISTS a b b d', '+QUEUED'],
    ['BITCOUNT b 1', '+QUEUED'],
    ['MGET a b c', '+QUEUED'],
    [
      'EXEC',
      `[+OK, ${NO_INTEGER}, :3, "between", +OK, -ERR no such key, :100000, :0, +OK, :1, :2, -ERR syntax error, [$-1, "3", "x"]]`,
    ],
    ['MGET a b c d e f', '[$-1, "3", "x", $-1, "5", $-1]'],
  ],
  'watched keys': [
    ['WATCH k', '+OK'],
    ['MULTI', '+OK'],
    ['SET k 1', '+QUEUED'],
    ['EXEC', '[+OK]'],
    ['WATCH k none', '+OK'],
    ['SET k 2', '+OK'],
    ['WATCH k', '+OK'],
    ['MULTI', '+OK'],
    ['EXEC', '*-1'],
    ['MULTI', '+OK'],
    ['EXEC', '[]'],
    ['WATCH k', '+OK'],
    ['SET k 3', '+OK'],
    ['MULTI', '+OK'],
    ['INCR k', '+QUEUED'],
    ['EXEC', '*-1'],
    ['GET k', '"3"'],
    ['WATCH k', '+OK'],
    ['SET k 4', '+OK'],
    ['UNWATCH', '+OK'],
    ['MULTI', '+OK'],
    ['INCR k', '+QUEUED'],
    ['EXEC', '[:5]'],
    ['WATCH other', '+OK'],
    ['MULTI', '+OK'],
    ['INCR k', '+QUEUED'],
    ['EXEC', '[:6]'],
    ['WATCH k other', '+OK'],
    ['SET other 1', '+OK'],
    ['MULTI', '+OK'],
    ['INCR k', '+QUEUED'],
    ['EXEC', '*-1'],
    ['GET k', '"6"'],
    ['WATCH', NO_ARGUMENTS('watch')],
  ],
};

for (const [name, cases] of Object.entries(TABLES)) {
  t.test(name, async (t) => {
    const cluster = await Cluster.formed();
    const client = await RespClient.connect(cluster, cluster.names[0]!);
    for (const [command, reply] of cases) t.equal(await client.run(...command.split(' ')), reply, command);
  });
}

longTest('every command on keys can be in a transaction, on one key or on several', async (t) => {
  const cluster = await Cluster.formed();
  const client = await RespClient.connect(cluster, cluster.names[0]!);
  const all = COMMANDS.commands.flatMap((command) => [
    { words: [command.name], command },
    ...(command.subcommands ?? []).map((sub) => ({ words: [command.name, sub.name], command: sub })),
  ]);
  const onKeys = all.filter(
    ({ command }) => command.keys !== undefined && command.group !== 'quoral' && command.name !== 'watch',
  );
  t.ok(onKeys.length > 30);
  for (const { words, command } of onKeys) {
    const others = Array.from({ length: Math.abs(command.arity) - words.length }, () => '1');
    const replies: string[] = [];
    for (const last of ['STRLEN 1', 'STRLEN 2']) {
      await client.lines(...(command.name === 'move' ? ['FLUSHALL'] : []), 'SET 1 7', 'MULTI');
      t.equal(await client.run(...words, ...others), '+QUEUED', words.join(' '));
      replies.push((await client.lines(last, 'EXEC'))[1]!.replace(/, :\d+\]$/, ''));
    }
    t.matchStrict(replies[0], /^\[/, words.join(' '));
    t.equal(replies[1], replies[0], words.join(' '));
  }
});

/** The last reply to these lines, while another task advances the clock; undefined: the connection has ended. */
async function lastOf(client: RespClient, ...lines: readonly string[]): Promise<string | undefined> {
  const replies = await Promise.all(lines.map((line) => client.ask(...line.split(' '))));
  const last = replies.at(-1);
  return last === undefined ? undefined : show(last);
}

t.test('no other client interleaves with a transaction', async (t) => {
  const cluster = await Cluster.formed();
  const clients = await Promise.all(cluster.names.map((node) => RespClient.connect(cluster, node)));
  const firsts: number[] = [];
  const count = async (client: RespClient): Promise<void> => {
    for (let i = 0; i < 50; i++) {
      const reply = await lastOf(client, 'MULTI', 'INCR n', 'INCR n', 'EXEC');
      const [, first, second] = /^\[:(\d+), :(\d+)\]$/.exec(reply!) ?? [];
      t.equal(Number(second), Number(first) + 1, reply!);
      firsts.push(Number(first));
    }
  };
  await cluster.until(Promise.all(clients.map(count)));
  t.strictSame(
    firsts.sort((a, b) => a - b),
    Array.from({ length: 150 }, (_, i) => 2 * i + 1),
  );
});

/** Adds one to `n` as clients do that have no INCR. Answers what EXEC has. */
async function addOne(client: RespClient): Promise<string | undefined> {
  const held = await lastOf(client, 'WATCH n', 'GET n');
  if (held === undefined || held.startsWith('-')) return held;
  const sum = held === '$-1' ? 1 : Number(JSON.parse(held)) + 1;
  return lastOf(client, 'MULTI', `SET n ${sum}`, 'EXEC');
}

t.test('no update is lost between WATCH and EXEC', async (t) => {
  const cluster = await Cluster.formed();
  const clients = await Promise.all(cluster.names.map((node) => RespClient.connect(cluster, node)));
  let refused = 0;
  const add = async (client: RespClient): Promise<void> => {
    for (let done = 0; done < 20;) {
      const reply = await addOne(client);
      if (reply === '[+OK]') done++;
      else if (reply === '*-1') refused++;
      else throw new Error(reply);
    }
  };
  await cluster.until(Promise.all(clients.map(add)));
  t.equal(await clients[0]!.run('GET', 'n'), '"60"');
  t.ok(refused > 0, 'they came in each other’s way');
});

t.test('no update is lost while nodes crash and links are cut', async (t) => {
  for (let seed = 1; seed <= inLong(6, 1); seed++) {
    const cluster = await Cluster.formed({ seed, delayMs: [0.1, 15] });
    const { clock, names } = cluster;
    const endMs = clock.monotonicMs() + 6000;
    const pause = (ms: number) => new Promise<void>((resolve) => clock.setTimer(ms, resolve));
    let [done, unknown] = [0, 0];
    const add = async (number: number): Promise<void> => {
      for (let life = 0; clock.monotonicMs() < endMs; life++) {
        const node = names[(number + life) % names.length]!;
        const client = await RespClient.open(cluster, node, `c${number}-${life}`).catch(() => undefined);
        while (client !== undefined && !client.isClosed && clock.monotonicMs() < endMs) {
          const reply = await addOne(client);
          if (reply === '[+OK]') done++;
          else if (reply === undefined || reply.endsWith('it may have happened')) unknown++;
          if (reply?.startsWith('-')) await pause(20);
        }
        await pause(50);
      }
    };
    const trouble = async (): Promise<void> => {
      for (let i = 0; clock.monotonicMs() < endMs - 1000; i++) {
        const name = names[i % names.length]!;
        await pause(300 + 70 * seed);
        if (i % 2 === 0) cluster.network.cutOneWay(name, names[(i + 1) % names.length]!);
        else {
          cluster.heal();
          cluster.crash(name);
          await cluster.start(name);
        }
      }
      cluster.heal();
    };
    await cluster.until(Promise.all([...names.map((_, number) => add(number)), trouble()]));
    const client = await RespClient.connect(cluster, names[0]!);
    const sum = Number(JSON.parse(await client.run('GET', 'n')));
    t.ok(done > 20, `seed ${seed}: ${done} done, ${unknown} unknown`);
    t.ok(sum >= done && sum <= done + unknown, `seed ${seed}: ${done} <= ${sum} <= ${done + unknown}`);
  }
});

t.test('a pipeline goes on after EXEC, and a closed connection leaves nothing', async (t) => {
  const cluster = await Cluster.formed();
  const node = cluster.names[0]!;
  const client = await RespClient.connect(cluster, node);
  const words = ['HELLO 3', 'WATCH k', 'SET k 1', 'MULTI', 'EXEC', 'MULTI', 'INCR k', 'GET none', 'DISCARD'];
  const lines = [...words, 'MULTI', 'INCR k', 'EXEC', 'INCR k', 'GET k'];
  client.send(Buffer.concat(lines.map((line) => encodeCommand(line.split(' ')))));
  await cluster.eventually(() => client.replies.length === lines.length);
  t.strictSame(client.replies.slice(1), [
    ...['+OK', '+OK', '+OK', '_', '+OK', '+QUEUED', '+QUEUED', '+OK', '+OK', '+QUEUED'],
    ...['[:2]', ':3', '"3"'],
  ]);
  await client.lines('MULTI', 'INCR k');
  client.close();
  const other = await RespClient.connect(cluster, node);
  t.equal(await other.run('GET', 'k'), '"3"');
});

longTest('CLIENT LIST shows a queued transaction, whose size is limited', async (t) => {
  const cluster = await Cluster.formed({
    options: { transactionLimits: { large: { writtenBytesMax: 2 ** 25 } } },
  });
  const client = await RespClient.connect(cluster, cluster.names[0]!);
  const other = await RespClient.connect(cluster, cluster.names[0]!);
  t.matchStrict(await other.run('CLIENT', 'LIST'), /flags=N .* multi=-1 /);
  await client.lines('MULTI', 'GET k');
  t.matchStrict(await other.run('CLIENT', 'LIST'), /flags=x .* multi=1 .* multi-mem=[1-9]/);
  const value = Buffer.alloc(15 * 1024 * 1024);
  for (let i = 0; i < 4; i++) t.equal(await client.run('SET', 'k', value), '+QUEUED');
  t.matchStrict(await client.run('SET', 'k', value), /^-ERR a transaction is over the limit of \d+ bytes/);
  t.matchStrict(await other.run('CLIENT', 'LIST'), /flags=x .* multi=0 .* multi-mem=0 /);
  t.equal(await client.run('EXEC'), ABORTED);
  t.equal(await client.run('GET', 'k'), '$-1');
});
