/** Real Redis servers as sources, kvcli in this process, and a reader of both sides that shares no code with the import. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import type { Test } from 'tap';
import { runKvcli, type World } from '../../../cli/kvcli-main.ts';
import { connect } from '../../../src/client/index.ts';
import { SystemClock } from '../../../src/os/system-clock.ts';
import { TcpNetwork } from '../../../src/os/tcp-network.ts';
import { encodeCommand, RespClient, type Word } from '../../clients/resp-client.ts';
import type { Reply } from '../../clients/resp-reply.ts';
import { Tool } from '../../clients/tools.ts';
import { freePorts, HOST } from '../../process/ports.ts';
import { until } from '../../process/program.ts';
import { MemoryOutput } from '../memory-output.ts';

export async function scratchDirectory(t: Test): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'quoral-migration-'));
  t.teardown(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

/** Starts an empty `redis-server`, and resolves with its address. */
export async function startSource(t: Test, ...args: string[]): Promise<string> {
  const [port] = await freePorts(1);
  const basics = ['--bind', HOST, '--port', `${port}`, '--dir', await scratchDirectory(t), '--save', ''];
  await new Tool(t, 'redis-server', [...basics, ...args]).says(/Ready to accept connections/);
  return `${HOST}:${port}`;
}

export async function sourceWith(t: Test, commands: readonly Command[], ...args: string[]): Promise<string> {
  const address = await startSource(t, ...args);
  await send(address, commands);
  return address;
}

export async function kvcli(address: string, args: readonly string[], world: Partial<World> = {}) {
  const output = (world.output as MemoryOutput | undefined) ?? new MemoryOutput();
  const exitCode = await runKvcli(['-h', address, '--timeout', '10s', ...args], {
    connect,
    network: (tls) => new TcpNetwork({ tls }),
    shares: async () => [],
    output,
    clock: new SystemClock(),
    env: {},
    input: Readable.from([]),
    terminal: new PassThrough(),
    signal: new AbortController().signal,
    ...world,
  });
  const json = () => output.json[0] as Record<string, unknown> & { failures: Record<string, unknown>[] };
  return { exitCode, text: output.text, notes: output.notes.join('\n'), json };
}

/** Starts a run with `--follow`, which the test interrupts at its end. */
export function following(t: Test, address: string, args: readonly string[]) {
  const [output, input, interrupt] = [new MemoryOutput(), new PassThrough(), new AbortController()];
  const result = kvcli(address, [...args, '--follow', '--json'], { output, input, signal: interrupt.signal });
  t.teardown(() => {
    interrupt.abort();
    return result;
  });
  let seen = 0;
  /** Waits for the next such event, and resolves with it. */
  const event = (name: string, accepts = (_event: Record<string, unknown>) => true) =>
    until(`kvcli reports "${name}"`, async () => {
      while (seen < output.notes.length) {
        const found = JSON.parse(output.notes[seen++]!);
        if (found.event === name && accepts(found)) return found;
      }
      return undefined;
    });
  const finish = () => {
    input.write('finish\n');
    return result;
  };
  return { event, finish, result, interrupt: () => interrupt.abort() };
}

/** A world whose cluster reports these limits. */
export function withLimits(limits: {
  fieldOrder?: undefined;
  nowMs?: number;
  collectionBytesMax?: number;
}): Partial<World> {
  return {
    connect: async (addresses, options) => {
      const client = await connect(addresses, options);
      const real = await client.storeLimits();
      return Object.assign(client, { storeLimits: async () => ({ ...real, ...limits }) });
    },
  };
}

export type Command = readonly Word[];

/** Runs the commands on a new connection. @throws at an error reply. */
export async function send(address: string, commands: readonly Command[]): Promise<Reply[]> {
  const client = await RespClient.connect(address);
  try {
    return await pipeline(client, commands);
  } finally {
    client.close();
  }
}

async function pipeline(client: RespClient, commands: readonly Command[]): Promise<Reply[]> {
  client.send(Buffer.concat(commands.map(encodeCommand)));
  const replies = await client.replies(commands.length);
  for (const reply of replies) if (reply.kind === 'error') throw new Error(reply.text);
  return replies;
}

/** The strings of a reply, in Latin-1. */
export function wordsOf(reply: Reply | undefined): string[] {
  if (reply === undefined || 'value' in reply) throw new Error('unexpected reply');
  if ('items' in reply) return reply.items.flatMap(wordsOf);
  return ['bytes' in reply ? reply.bytes.toString('latin1') : reply.text];
}

/** The fields of the sample's small hash, in their order. */
export async function sampleFields(address: string): Promise<string[]> {
  return wordsOf((await send(address, [['HKEYS', 'hash']]))[0]);
}
export const SAMPLE_FIELDS = ['name', '__proto__', ''];

const READS: Readonly<Record<string, (key: Buffer) => Command>> = {
  string: (key) => ['GET', key],
  hash: (key) => ['HGETALL', key],
  set: (key) => ['SMEMBERS', key],
  zset: (key) => ['ZRANGE', key, 0, -1, 'WITHSCORES'],
  // Of a longer stream, only the start and the counts.
  stream: (key) => ['XINFO', 'STREAM', key, 'FULL', 'COUNT', 300],
  list: (key) => ['LRANGE', key, 0, -1],
};

export interface Dump {
  /** The type and contents of each key, by `database/key`. */
  readonly contents: Map<string, string>;
  readonly expiries: Map<string, number>;
}

/** Reads every key of a Redis or a node through the Redis protocol. */
export async function dump(address: string, databases: readonly number[] = [0, 1, 2, 15]): Promise<Dump> {
  const found: Dump = { contents: new Map(), expiries: new Map() };
  const client = await RespClient.connect(address);
  for (const database of databases) {
    await pipeline(client, [['SELECT', database]]);
    let cursor = '0';
    do {
      const [next, ...names] = wordsOf(await client.command('SCAN', cursor, 'COUNT', 1000));
      await dumpKeys(client, database, names, found);
      cursor = next!;
    } while (cursor !== '0');
  }
  client.close();
  return found;
}

async function dumpKeys(
  client: RespClient,
  database: number,
  names: readonly string[],
  found: Dump,
): Promise<void> {
  const keys = names.map((name) => Buffer.from(name, 'latin1'));
  const types = (
    await pipeline(
      client,
      keys.map((key) => ['TYPE', key]),
    )
  ).flatMap(wordsOf);
  const replies = await pipeline(
    client,
    keys.flatMap((key, i) => [READS[types[i]!]!(key), ['PEXPIRETIME', key]]),
  );
  for (const [i, name] of names.entries()) {
    found.contents.set(
      `${database}/${name}`,
      JSON.stringify([types[i], normalized(types[i]!, wordsOf(replies[2 * i]))]),
    );
    const expiryMs = Number(wordsOf(replies[2 * i + 1]));
    if (expiryMs > 0) found.expiries.set(`${database}/${name}`, expiryMs);
  }
}

function normalized(type: string, words: string[]): unknown[] {
  // Redis 7.0 has no active time.
  if (type === 'stream')
    return words.filter(
      (word, i) => word !== 'active-time' && !/^(radix-tree-|active-time)/.test(words[i - 1] ?? ''),
    );
  if (type === 'set') return words.sort();
  if (type === 'hash')
    return words.flatMap((word, i) => (i % 2 === 0 ? JSON.stringify([word, words[i + 1]]) : [])).sort();
  // Servers print the same score with different numbers of digits.
  return type === 'zset'
    ? words.map((word, i) => (i % 2 === 0 || /inf/.test(word) ? word : Number(word)))
    : words;
}

/** The keys whose contents differ, or whose expiries differ by more than the tolerance. */
export function differingKeys(a: Dump, b: Dump, toleranceMs = 30_000): string[] {
  return [...new Set([...a.contents.keys(), ...b.contents.keys()])].filter(
    (key) =>
      a.contents.get(key) !== b.contents.get(key) ||
      Math.abs((a.expiries.get(key) ?? 0) - (b.expiries.get(key) ?? 0)) > toleranceMs,
  );
}

const BINARY = Buffer.from([0xff, 0, 0x0d, 0x0a, 0x80]);
const many = Array.from({ length: 1500 }, (_, i) => [i / 7, `m${i}`]);

/** Every type, with binary and empty strings, extreme scores, TTLs and several pages, in databases 0 and 1. */
export const SAMPLE: readonly Command[] = [
  ['SET', 'text', 'zero'],
  ['SET', BINARY, BINARY, 'EX', 3600],
  ['SET', 'empty', ''],
  ['HSET', 'hash', 'name', 'Zoë', '__proto__', 'x', '', ''],
  ['SADD', 'numbers', 3, -1, 20],
  ['ZADD', 'scores', 'inf', 'top', '-inf', 'bottom', 0.1, 'a', 1e300, BINARY, 5e-300, 'tiny'],
  ['RPUSH', 'list', 'b', '', 'b', BINARY],
  ['EXPIRE', 'list', 7200],
  ['SELECT', 1],
  ['SET', 'text', 'one'],
  ['HSET', BINARY, BINARY, BINARY],
  ['EXPIRE', BINARY, 3600],
  ['HSET', 'long:hash', ...many.flat()],
  ['SADD', 'long:set', ...many.flat()],
  ['ZADD', 'long:zset', ...many.flat()],
  ['RPUSH', 'long:list', ...many.flat()],
];
export const SAMPLE_KEYS = 13;
