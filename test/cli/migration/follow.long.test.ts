/** `--follow` between a real Redis and a node in this process, for each gap of CLIENT TRACKING. */
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { startCluster, startNode } from '../../../cli/embed.ts';
import { RedisConnection } from '../../../cli/redis/connection.ts';
import { RespClient } from '../../clients/resp-client.ts';
import { testWith } from '../../clients/tools.ts';
import { until } from '../../process/program.ts';
import {
  type Command,
  differingKeys,
  dump,
  following,
  kvcli,
  SAMPLE,
  scratchDirectory,
  send,
  sourceWith,
  startSource,
  wordsOf,
} from './rig.ts';

const MANUAL = await readFile(new URL('../../../../cli/docs/migrate.md', import.meta.url), 'utf8');
const RULES = /\*\*Permissions:\*\* `(.+?)`.*?`--follow` needs `(.+?)`/
  .exec(MANUAL)!
  .slice(1)
  .join(' ')
  .split(' ');

const node = await startNode();
t.teardown(() => node.close());

function test(name: string, body: (t: Test) => Promise<void>): Promise<void> {
  return testWith(t, ['redis-server'], name, async (t) => {
    await send(node.address, [['FLUSHALL']]);
    await body(t);
  });
}

const lines = (...commands: string[]): Command[] => commands.map((line) => line.split(' '));
const differences = async (redis: string) => differingKeys(await dump(redis), await dump(node.address));
const listed = (json: { failures: Record<string, unknown>[] }) =>
  json.failures.map(({ key, reason }) => `${reason} ${key}`);
const get = async (address: string, key: string) => (await dump(address, [0])).contents.get(`0/${key}`);

/** Repeats the command until the result is called. */
async function keepWriting(t: Test, address: string, command: Command): Promise<() => Promise<void>> {
  const client = await RespClient.open(t, address);
  let isWriting = true;
  const writes = (async () => {
    while (isWriting) await Promise.all([client.command(...command), delay(5)]);
  })();
  return () => {
    isWriting = false;
    return writes;
  };
}

const CHANGES = lines(
  'SET text changed',
  'DEL hash',
  'PERSIST list',
  'EXPIRE numbers 900',
  'SET brief 1 PX 50',
  'RENAME scores list:2',
  'MOVE empty 15',
  'SELECT 1',
  'DEL text',
  'SET long:set string',
);

await test("writes, deletes and TTLs carry over in every database, with the manual's rules", async (t) => {
  const source = await sourceWith(t, [...SAMPLE, ['ACL', 'SETUSER', 'reader', 'on', '>pw', ...RULES]]);
  const run = following(t, node.address, ['import', `redis://reader:pw@${source}`]);
  await run.event('ready');
  await send(source, CHANGES);
  const { exitCode, json } = await run.finish();
  t.strictSame([exitCode, await differences(source), json().warnings, json().comparisons], [0, [], [], 1]);
  t.equal(json().stored, (await dump(source)).contents.size);
  t.strictSame(
    wordsOf((await send(source, [['ACL', 'LOG']]))[0]).filter(
      (word) => /^(client|info|hello)/.test(word) && word !== 'client-info',
    ),
    [],
  );
});

await test('the export follows the cluster likewise, and keeps what another client has written', async (t) => {
  const target = await startSource(t);
  await send(node.address, [...SAMPLE, ...lines('SELECT 0', 'MSET taken 1 kept 1')]);
  const run = following(t, node.address, ['export', `redis://${target}`]);
  await run.event('ready');
  await send(target, lines('MSET taken foreign kept foreign'));
  await send(node.address, [...lines('SET taken 2', 'DEL kept'), ...CHANGES]);
  const { exitCode, json } = await run.finish();
  t.strictSame(
    [exitCode, listed(json()), (await differences(target)).sort()],
    [2, ['exists taken', 'extra kept'], ['0/kept', '0/taken']],
  );
  for (const key of ['taken', 'kept']) t.matchStrict(await get(target, key), /foreign/);
});

await test('the changes to consumer groups that Redis does not report are found at the cut-over', async (t) => {
  const silent = [
    'XACK # g 1',
    'XREADGROUP GROUP g c STREAMS # >',
    'XCLAIM # g d 0 2',
    'XAUTOCLAIM # g c 0 2',
    'XSETID # 99',
    'XGROUP SETID # g 0',
    'XGROUP CREATE # h 0',
    'XGROUP DELCONSUMER # g c',
  ];
  const onOwnKey = (commands: string[], i: number) =>
    lines(...commands.map((line) => line.replace('#', `s${i}`)));
  const setUp = [
    'XADD # 1 a 1',
    'XADD # 2 a 2',
    'XADD # 3 a 3',
    'XGROUP CREATE # g 0',
    'XREADGROUP GROUP g c COUNT 2 STREAMS # >',
  ];
  const source = await sourceWith(
    t,
    silent.flatMap((_, i) => onOwnKey(setUp, i)),
  );
  const run = following(t, node.address, ['import', `redis://${source}`]);
  await run.event('ready');
  await send(
    source,
    silent.flatMap((line, i) => onOwnKey([line], i)),
  );
  const { exitCode, json } = await run.finish();
  t.strictSame([exitCode, json().changes, await differences(source)], [0, silent.length, []]);
});

await test('all keys are compared after SWAPDB, a flush or a lost connection', async (t) => {
  const source = await sourceWith(t, SAMPLE);
  const run = following(t, node.address, ['import', `redis://${source}`]);
  await run.event('ready');
  for (const commands of [
    lines('SWAPDB 0 2'),
    lines('MULTI', 'SWAPDB 1 15', 'CONFIG RESETSTAT', 'SWAPDB 2 0', 'EXEC'),
    lines('MULTI', 'CLIENT KILL TYPE normal', 'DEL hash', 'SET text missed', 'EXEC'),
    lines('SELECT 15', 'FLUSHDB'),
  ]) {
    await send(source, commands);
    await run.event('gap');
    await run.event('ready');
    t.strictSame(await differences(source), [], `${commands}`);
  }
  const { exitCode, json } = await run.finish();
  t.strictSame([exitCode, json().stored], [0, 6]);
});

await test('a gap during the cut-over does not ask for running writers', async (t) => {
  const source = await sourceWith(t, lines('SET a 1'));
  const run = following(t, node.address, ['import', `redis://${source}`]);
  await run.event('ready');
  // The writer holds the cut-over open until the gap has been reported.
  const stop = await keepWriting(t, source, ['INCR', 'counter']);
  const result = run.finish();
  await run.event('finishing');
  await send(source, lines('SWAPDB 1 2'));
  const { message } = await run.event('gap');
  await stop();
  t.matchStrict(message, /before finishing, so keep the writers stopped$/);
  t.strictSame([(await result).exitCode, await differences(source)], [0, []]);
});

await test('a value that the import did not write is listed, and never deleted', async (t) => {
  const source = await sourceWith(t, lines('MSET replaced 1 altered 1 lost 1'));
  await send(node.address, lines('SET earlier foreign'));
  const run = following(t, node.address, ['import', `redis://${source}`]);
  t.equal((await run.event('ready')).problems, 1);
  await send(node.address, lines('MSET replaced foreign altered foreign', 'DEL lost'));
  await send(source, lines('DEL replaced'));
  const { exitCode, json } = await run.finish();
  t.strictSame([exitCode, listed(json())], [1, ['extra earlier', 'extra replaced', 'other-value altered']]);
  t.matchStrict(String(json().warnings), /the cluster is not empty/);
  t.strictSame((await differences(source)).sort(), ['0/altered', '0/earlier', '0/replaced']);
});

await test('a writer that does not stop is named, and fails the run', async (t) => {
  const source = await sourceWith(t, lines('SET quiet 1'));
  const stop = await keepWriting(t, source, ['INCR', 'counter']);
  const run = following(t, node.address, ['import', `redis://${source}`, '--finish-timeout', '500ms']);
  const { exitCode, json, notes } = await run.finish();
  await stop();
  t.strictSame([exitCode, listed(json())], [1, ['changing counter']]);
  t.matchStrict(notes, /a writer has not stopped.*counter/);
});

await testWith(
  t,
  ['redis-server'],
  'the export reads through the node of its feed, and survives its loss',
  async (t) => {
    const [cluster, target] = await Promise.all([startCluster({ nodes: 3 }), startSource(t)]);
    t.teardown(() => cluster.close());
    const [first, second] = cluster.nodes;
    const writes = (value: string) => Array.from({ length: 50 }, (_, i) => ['SET', `k${i}`, value]);
    await send(second!.address, writes('old'));
    const readsOf = async ({ address }: { address: string }) =>
      Number(
        / requests reads (\d+)/.exec(wordsOf((await send(address, lines('QUORAL STATUS')))[0]).join(' '))![1],
      );
    const run = following(t, first!.address, ['export', `redis://${target}`]);
    await run.event('ready');
    t.ok(
      (await readsOf(first!)) >= 100 && (await readsOf(second!)) < 10,
      'the first node has read every key twice',
    );
    await first!.close();
    await send(second!.address, writes('new'));
    await run.event('disconnected');
    t.strictSame(
      [(await run.finish()).exitCode, differingKeys(await dump(second!.address), await dump(target))],
      [0, []],
    );
  },
);

await test('a list of 30 MB that is being written is imported, or left for the pause', async (t) => {
  const source = await sourceWith(t, [
    ['EVAL', "for i = 1, 3000 do redis.call('RPUSH', 'list', string.rep('x', 10000) .. i) end", 0],
  ]);
  const stop = await keepWriting(t, source, ['LMOVE', 'list', 'list', 'LEFT', 'RIGHT']);
  const once = (...args: string[]) => kvcli(node.address, ['import', `redis://${source}`, '--json', ...args]);
  t.strictSame(
    [(await once()).exitCode, wordsOf((await send(node.address, lines('LLEN list')))[0])],
    [0, ['3000']],
  );
  const dry = await once('--dry-run', '--follow');
  t.matchStrict(
    `${dry.exitCode} ${dry.json().warnings}`,
    /^0 .*"list": the list of .* is copied during the pause/,
  );
  const run = following(t, node.address, ['import', `redis://${source}`]);
  await run.event('ready');
  await run.event('status', ({ waitingKeys }) => waitingKeys === 1);
  await stop();
  const ends = async (address: string) =>
    (await send(address, lines('LLEN list', 'LINDEX list 0', 'LINDEX list -1'))).flatMap(wordsOf);
  t.strictSame([(await run.finish()).exitCode, await ends(node.address)], [0, await ends(source)]);
});

await test('--finish-file finishes a run, unless it exists at the start', async (t) => {
  const [source, file] = [await sourceWith(t, lines('SET a 1')), join(await scratchDirectory(t), 'finish')];
  const args = ['import', `redis://${source}`, '--finish-file', file];
  const run = following(t, node.address, args);
  await run.event('ready');
  await writeFile(file, '');
  t.equal((await run.result).exitCode, 0);
  t.matchStrict((await kvcli(node.address, [...args, '--follow'])).notes, /exists already/);
});

await test('a run that cannot follow or finish says so', async (t) => {
  const source = await sourceWith(t, lines('SET a 1', 'ACL SETUSER u on >pw ~* +@all -client'));
  const refused = async (url: string, ...args: string[]) => {
    const { exitCode, notes } = await kvcli(node.address, ['import', `redis://${url}`, '--follow', ...args]);
    return `${exitCode} ${notes}`;
  };
  for (const args of [[], ['--dry-run']])
    t.matchStrict(
      await refused(`u:pw@${source}`, ...args),
      /^2 .*refused CLIENT TRACKING.*\+client\|tracking/,
    );
  t.matchStrict(await refused(node.address), /^2 .*is a Quoral node/);
  t.strictSame(await differences(source), ['0/a']);
  t.matchStrict(await refused(source), /^2 .*standard input has ended.*--finish-file/s);

  const run = following(t, node.address, ['import', `redis://${source}`]);
  await until('the key is copied', () => get(node.address, 'a'));
  run.interrupt();
  const { exitCode, json } = await run.result;
  t.strictSame([exitCode, json().stopped], [2, 'interrupted']);
});

/** A proxy that breaks the first connection to send `stale`, and delivers that request only when told to. */
async function holdingProxy(t: Test, redis: string) {
  const [host, port] = redis.split(':');
  let deliver: (() => Promise<unknown>) | undefined;
  const proxy = createServer((client) => {
    const server = connect(Number(port), host);
    for (const socket of [client, server]) socket.on('error', () => {}).unref();
    server.on('data', (bytes) => client.write(bytes));
    client.on('data', (bytes) => {
      if (deliver !== undefined || !bytes.includes('stale')) return void server.write(bytes);
      deliver = () => once(server.end(bytes), 'close');
      client.destroy();
    });
  });
  await once(proxy.listen(0, host), 'listening');
  t.teardown(() => void proxy.close());
  return { address: `${host}:${(proxy.address() as AddressInfo).port}`, deliver: () => deliver!() };
}

await test('a transaction of a lost connection does not run after the export', async (t) => {
  const target = await startSource(t);
  const proxy = await holdingProxy(t, target);
  const run = following(t, node.address, ['export', `redis://${proxy.address}`, '--replace']);
  await run.event('ready');
  await send(node.address, lines('SET k stale'));
  await run.event('disconnected');
  await send(node.address, lines('DEL k'));
  t.equal((await run.finish()).exitCode, 0);
  await proxy.deliver();
  t.strictSame(await differences(target), []);
});

await test('a transaction of a failed export does not undo the next one', async (t) => {
  const target = await startSource(t);
  const proxy = await holdingProxy(t, target);
  for (const [value, exitCode] of [
    ['stale', 2],
    ['new', 0],
  ]) {
    await send(node.address, lines(`SET k ${value}`));
    t.equal(
      (await kvcli(node.address, ['export', `redis://${proxy.address}`, '--replace'])).exitCode,
      exitCode,
    );
  }
  await proxy.deliver();
  t.strictSame(await differences(target), []);
});

await test('an export stops if it cannot revoke a lost transaction', async (t) => {
  const proxy = await holdingProxy(t, await sourceWith(t, lines('ACL SETUSER u on >p ~k* +@all')));
  await send(node.address, lines('SET k stale'));
  const { exitCode, json } = await following(t, node.address, [
    'export',
    `redis://u:p@${proxy.address}`,
  ]).finish();
  t.matchStrict([exitCode, json().stopped], [2, /may still run/]);
});

await test('the cut-over does not wait for a key that gets NOPERM', async (t) => {
  const source = await sourceWith(t, lines('SET k 1', 'HSET h f 1', 'ACL SETUSER u on >p ~* +@all -@hash'));
  const run = following(t, node.address, ['import', `redis://u:p@${source}`, '--finish-timeout', '5s']);
  await run.event('ready');
  const { exitCode, json } = await run.finish();
  t.strictSame([exitCode, json().stopped, listed(json())], [2, null, ['source h']]);
});

await test("the copies are kept if a replica's primary comes back empty", async (t) => {
  const replica = await sourceWith(
    t,
    Array.from({ length: 100 }, (_, i) => ['SET', i, i]),
  );
  const primary = await startSource(t, '--repl-diskless-sync-delay', '0');
  const run = following(t, node.address, ['import', `redis://${replica}`]);
  await run.event('ready');
  await send(replica, [['REPLICAOF', ...primary.split(':')]]);
  t.matchStrict((await run.result).json().stopped, /has lost 100 of 100/);
  t.equal((await dump(node.address)).contents.size, 100);
});

await test('the copies are kept while a flush of the cluster deletes key by key', async (t) => {
  const keys = Array.from({ length: 100 }, (_, i) => `${i}`);
  await send(node.address, lines(...keys.map((key) => `SET ${key} 1`)));
  const target = await startSource(t);
  const run = following(t, node.address, ['export', `redis://${target}`]);
  await run.event('ready');
  // A real flush of so few keys would end between two rounds.
  const { request } = RedisConnection.prototype;
  t.capture(
    RedisConnection.prototype,
    'request',
    async function (this: RedisConnection, args: string[], timeoutMs: number) {
      const reply = await request.call(this, args, timeoutMs);
      return args.includes('FLUSHING') ? { ...reply, value: 1n } : reply;
    },
  );
  await send(node.address, [['DEL', ...keys]]);
  t.matchStrict((await run.finish()).json().stopped, /has lost/);
  t.equal((await dump(target)).contents.size, keys.length);
});
