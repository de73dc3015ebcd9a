/** Imports from real Redis servers that are nearly full or stale, as the user that the manual recommends. */
import { readFile } from 'node:fs/promises';
import t, { type Test } from 'tap';
import { startNode } from '../../../cli/embed.ts';
import type { World } from '../../../cli/kvcli-main.ts';
import { connect } from '../../../src/client/index.ts';
import { SystemClock } from '../../../src/os/system-clock.ts';
import { RespClient } from '../../clients/resp-client.ts';
import { testWith } from '../../clients/tools.ts';
import { freePorts, HOST } from '../../process/ports.ts';
import { until } from '../../process/program.ts';
import {
  type Command,
  differingKeys,
  dump,
  kvcli,
  SAMPLE,
  scratchDirectory,
  send,
  sourceWith,
  startSource,
  wordsOf,
} from './rig.ts';

const MANUAL = await readFile(new URL('../../../../cli/docs/migrate.md', import.meta.url), 'utf8');
const RULES = /\*\*Permissions:\*\* `(.+?)`/.exec(MANUAL)![1]!.split(' ');
const MIB = 1024 * 1024;
const SYNC_AT_ONCE = ['--repl-diskless-sync-delay', '0'];

const node = await startNode();
t.teardown(() => node.close());

const test = (name: string, body: (t: Test) => Promise<void>) => testWith(t, ['redis-server'], name, body);
const times = <T>(length: number, make: (i: number) => T) => Array.from({ length }, (_, i) => make(i));

/** A word that starts with `--` is an option, and any other a rule beyond those of the manual. */
async function run(source: string, words: readonly string[] = [], world: Partial<World> = {}) {
  const options = words.filter((word) => word.startsWith('--'));
  const rules = words.filter((word) => !options.includes(word));
  await send(source, [['ACL', 'SETUSER', 'reader', 'reset', 'on', '>pw', ...RULES, ...rules]]);
  if (!options.includes('--verify')) await send(node.address, [['FLUSHALL']]);
  return kvcli(node.address, ['import', `redis://reader:pw@${source}`, ...options], world);
}

async function info(source: string, field: string): Promise<string | undefined> {
  return new RegExp(`^${field}:(.*)`, 'm').exec(wordsOf((await send(source, [['INFO', 'all']]))[0])[0]!)?.[1];
}

async function leaveFree(source: string, bytes: number): Promise<void> {
  const limit = Number(await info(source, 'used_memory')) + bytes;
  await send(source, [['CONFIG', 'SET', 'maxmemory-policy', 'allkeys-lru', 'maxmemory', limit]]);
}

function synced(replica: string): Promise<boolean> {
  return until('the replica has synced', async () => (await info(replica, 'master_link_status')) === 'up');
}

/** kvcli connects to the cluster after it has surveyed the source. */
function afterSurvey(action: () => Promise<unknown>): Partial<World> {
  return { connect: (addresses, options) => action().then(() => connect(addresses, options)) };
}

async function copies(t: Test, source: string, keys: number, options: readonly string[] = []): Promise<void> {
  for (const mode of [[], ['--verify', '--ttl-tolerance=60']]) {
    const { exitCode, text, notes } = await run(source, [...options, ...mode]);
    t.strictSame([exitCode, /\d+/.exec(text)?.[0], notes], [0, `${keys}`, ''], text);
  }
}

await test('pipelined replies stay within the free memory, also without INFO or MULTI', async (t) => {
  const source = await sourceWith(
    t,
    times(40, (i) => ['SETRANGE', i, 200_000, 'x']),
  );
  await leaveFree(source, 2 * MIB);
  for (const denied of [[], ['-info'], ['-multi']]) {
    const { json } = await run(source, ['--dry-run', '--json', ...denied]);
    const isBlind = denied[0] === '-info';
    t.strictSame([json().storable, json().evicted], [40, isBlind ? null : 0], `${denied}`);
    t.matchStrict(
      String(json().warnings),
      isBlind
        ? /^the source refused INFO.* evict keys,not checked/
        : /^the source evicts keys \(allkeys-lru\)/,
    );
  }
  await copies(t, source, 40);
  t.equal(await info(source, 'evicted_keys'), '0');
});

await test('values and key names that exceed the free memory evict nothing, while another client is active', async (t) => {
  const elements = times(150, (i) => `${i}`.padEnd(8000, '.'));
  const pairs = elements.flatMap((element, i) => [i / 7, element]);
  const source = await sourceWith(t, [
    ['SET', 'string', elements.join('').slice(0, MIB), 'EX', 3600],
    ['RPUSH', 'list', ...elements],
    ['SADD', 'set', ...elements],
    ['HSET', 'hash', ...pairs.toReversed()],
    ['ZADD', 'zset', ...pairs, 'inf', 'top', 5e-300, 'tiny'],
    ...elements.map((name) => ['SET', name, '']),
  ]);
  const original = await dump(source);
  const other = await RespClient.open(t, source);
  await leaveFree(source, MIB);
  let isActive = true;
  const activity = (async () => {
    while (isActive) await other.command('PING');
  })();
  const { exitCode, text } = await run(source);
  isActive = false;
  await activity;
  t.strictSame([exitCode, await info(source, 'evicted_keys')], [0, '0'], text.slice(-200));
  t.equal(differingKeys(original, await dump(node.address)).length, 0);
  for (const denied of ['-watch', '-multi']) {
    const { json } = await run(source, ['--dry-run', '--json', denied]);
    t.strictSame([json().storable, json().failures.length, json().evicted], [150, 5, 0], denied);
    t.matchStrict(String(json().warnings), /refused WATCH or MULTI/);
  }
});

await test('the import adapts when the free memory shrinks', async (t) => {
  const source = await sourceWith(
    t,
    times(3, (i) => ['SETRANGE', i, 200_000, 'x']),
  );
  const clock = new SystemClock();
  const nowMs = clock.monotonicMs.bind(clock);
  const shrink = afterSurvey(async () => {
    await leaveFree(source, MIB);
    clock.monotonicMs = () => nowMs() + 1000;
  });
  const { exitCode } = await run(source, ['--concurrency=1'], { ...shrink, clock });
  t.matchStrict(
    `${exitCode} ${await info(source, 'cmdstat_get')}`,
    /^0 calls=1,/,
    'later values come in pieces',
  );
});

await test('a cache that evicts by itself is copied, and its evictions are reported', async (t) => {
  const source = await startSource(t);
  await leaveFree(source, 2 * MIB);
  const fill = (prefix: string) =>
    send(
      source,
      times(100, (i) => ['SETRANGE', prefix + i, 30_000, 'x']),
    );
  await fill('a');
  const before = Number(await info(source, 'evicted_keys'));
  const { exitCode, text, notes } = await run(
    source,
    [],
    afterSurvey(() => fill('b')),
  );
  const reported = Number(/(\d+) evicted by the source/.exec(text)?.[1]);
  t.ok(reported > 0 && reported <= Number(await info(source, 'evicted_keys')) - before, text);
  t.matchStrict(`${exitCode} ${notes}`, /^0 kvcli: warning: the source evicted \d+ keys/);
});

await test('a replica is accepted only while it has a link to its primary', async (t) => {
  const primary = await sourceWith(t, SAMPLE, ...SYNC_AT_ONCE);
  const link = (rule: string): Command[] => [['ACL', 'SETUSER', 'default', `${rule}psync`, `${rule}sync`]];
  await send(primary, link('-'));
  const replica = await startSource(t, '--replicaof', ...primary.split(':'));
  const fails = async (words: readonly string[], world?: Partial<World>) => {
    const { exitCode, notes } = await run(replica, words, world);
    t.matchStrict(`${exitCode} ${notes}`, /^2 .*replica without a link/s, `${words}`);
  };
  for (const words of [[], ['--verify'], ['--dry-run'], ['-info', '+role']]) await fails(words);
  const blind = await run(replica, ['-info']);
  t.matchStrict(
    `${blind.exitCode} ${blind.notes}`,
    /^0 .*cannot check whether the source is a stale replica/s,
  );

  await send(primary, link('+'));
  await synced(replica);
  await copies(t, replica, 13);

  const cut = async () => {
    await send(primary, link('-'));
    await send(replica, [['CLIENT', 'KILL', 'TYPE', 'master']]);
  };
  for (const words of [[], ['-info', '+role']]) {
    await send(primary, link('+'));
    await synced(replica);
    await fails(words, afterSurvey(cut));
  }
  await fails(['--verify']);
  await send(replica, [['CONFIG', 'SET', 'replica-serve-stale-data', 'no']]);
  await fails(['-info']);
});

await test("the manual's rules suffice for servers of RDB and AOF files", async (t) => {
  for (const appendOnly of ['no', 'yes']) {
    const args = ['--dir', await scratchDirectory(t), '--appendonly', appendOnly];
    await sourceWith(t, [...SAMPLE, ['SAVE']], ...args);
    await copies(t, await startSource(t, ...args), 13);
  }
});

await test("the manual's rules suffice for a primary and a replica of a Redis Cluster", async (t) => {
  const [primaryBus, replicaBus] = await freePorts(2);
  const args = (port: unknown) => ['--cluster-enabled', 'yes', '--cluster-port', `${port}`, ...SYNC_AT_ONCE];
  const primary = await sourceWith(t, [['CLUSTER', 'ADDSLOTSRANGE', 0, 16_383]], ...args(primaryBus));
  const meet = ['CLUSTER', 'MEET', HOST, primary.split(':')[1]!, primaryBus!];
  const replica = await sourceWith(t, [meet], ...args(replicaBus));
  const [id] = wordsOf((await send(primary, [['CLUSTER', 'MYID']]))[0]);
  await until('the cluster is up', () =>
    send(primary, [
      ['HSET', 'h', 'a', 1],
      ['SETRANGE', 's', 500_000, 'x'],
    ]),
  );
  await until('the nodes have met', () => send(replica, [['CLUSTER', 'REPLICATE', id!]]));
  await synced(replica);
  await until('the replica serves', () => send(replica, [['READONLY'], ['HLEN', 'h']]));
  for (const source of [primary, replica]) {
    await leaveFree(source, 2 * MIB);
    await copies(t, source, 2, ['--shard']);
  }
  t.matchStrict((await run(replica, ['--shard', '-readonly'])).notes, /refused READONLY.*\+readonly/);
});
