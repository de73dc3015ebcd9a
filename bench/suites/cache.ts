/** `npm run bench -- cache`: overfills a declared cache, and checks that it refuses no write and keeps the keys that matter. */
import { readStatus } from '../../src/base/node-status.js';
import { pause } from '../../src/ports/pause.js';
import { STATUS } from '../../src/wire/message-type.js';
import type { Host } from '../harness/host.js';
import { decimal, integer, option } from '../harness/options.js';
import { DATA, KVD } from '../harness/shared-options.js';
import { defineSuite } from '../harness/suite.js';
import { grouped, table } from '../harness/table.js';
import { ControlConnection } from '../protocols/control-connection.js';
import { connectIoredis, execute, type Redis } from '../protocols/ioredis.js';
import { SmallDisk } from './faults/small-disk.js';

const NODES = ['n1', 'n2', 'n3'];
const OTHER_KEYS = 2000;
/** Each step writes this many new keys through one node, and reads this many hot keys. */
const STEP_WRITES = 100;
const STEP_READS = 10;
const SAMPLE_MS = 10_000;
const TIMEOUT_MS = 30_000;
const MIB = 1024 * 1024;

type Commands = string[][];

const commands = (length: number, command: (i: number) => string[]): Commands =>
  Array.from({ length }, (_, i) => command(i));
/** Scatters the new keys over the key order, as hashed cache keys are. */
const coldKey = (i: number) => `cache:${(Math.imul(i, 0x9e3779b1) >>> 0).toString(16)}`;

export const cacheSuite = defineSuite({
  name: 'cache',
  summary: 'eviction from an overfilled cache',
  about: `
Declares a prefix to be a cache on three nodes, and writes new keys through all of them at a fixed
rate. Meanwhile it reads the hot keys in turn, one for every ten writes. It never touches
${OTHER_KEYS} keys outside the cache, half of which have a TTL. The capacity is the most keys that
the cache has held. The run fails if a request fails, or a hot or outside key is lost.

Each node gets a small tmpfs, which needs permission to mount. With --disk 0, only memory limits
the cache.`,
  options: {
    Load: {
      rate: integer('rate N', 500, [STEP_WRITES, 1_000_000], 'new keys per second'),
      valueBytes: integer('value-size BYTES', 2000, [1, MIB], 'size of a value'),
      hotKeys: integer('hot N', 500, [1, 1_000_000], 'hot keys; at most a twentieth of the capacity'),
      turnover: decimal('turnover N', 5, [0.1], 'stop at this multiple of the capacity'),
      minutes: decimal('minutes MINUTES', 60, [0.01], 'stop after this time at the latest'),
    },
    Servers: {
      diskMib: integer('disk MIB', 96, [0, 65_536], "each node's disk; 0 for the data directory's own"),
      maxMemory: option('max-memory SIZE', '512MiB', "each node's memory limit", String),
      kvd: KVD,
      dataParent: DATA,
    },
  },

  async run({ rate, hotKeys, valueBytes, turnover, minutes, diskMib, maxMemory, kvd, dataParent }, host) {
    const { shell } = host;
    const { clock } = shell;
    const dataOf = diskMib === 0 ? {} : await mountDisks(dataParent, diskMib, host);
    const { addresses } = await host.startCluster({
      kvd,
      dataParent,
      dataOf,
      flags: ['--max-memory', maxMemory],
    });
    const clients = await Promise.all(addresses.map((address) => connectIoredis(address, TIMEOUT_MS, host)));
    const controls: ControlConnection[] = [];
    for (const address of addresses)
      controls.push(host.closing(await ControlConnection.open(address, shell)));
    const first = await connectIoredis(addresses[0]!, TIMEOUT_MS, host);
    const value = 'v'.repeat(valueBytes);
    const tally = {
      written: 0,
      capacity: 0,
      evicted: 0,
      spared: 0,
      examined: 0,
      refused: 0,
      failed: 0,
      peakMib: 0,
    };
    const send = async (client: Redis, batch: Commands) => {
      const replies = (await client.pipeline(batch).exec()) ?? [];
      for (const [error] of replies)
        if (error !== null) tally[error.message.startsWith('OOM') ? 'refused' : 'failed']++;
    };
    // A failure before or after the load must not look like a lost key.
    const sendOrThrow = async (batch: Commands) => {
      const replies: unknown[] = [];
      for (let at = 0; at < batch.length; at += STEP_READS)
        replies.push(...(await execute(first.pipeline(batch.slice(at, at + STEP_READS)))));
      return replies;
    };
    const sample = async () => {
      const statuses = await Promise.all(controls.map(async (one) => readStatus(await one.request(STATUS))));
      const keys = (await first.dbsize()) - OTHER_KEYS;
      const mib = statuses.map(({ memory }) => Math.round((memory?.usedBytes ?? 0) / MIB));
      tally.capacity = Math.max(tally.capacity, keys);
      tally.peakMib = Math.max(tally.peakMib, ...mib);
      for (const field of ['evicted', 'spared', 'examined'] as const)
        tally[field] = statuses.reduce((sum, { eviction }) => sum + (eviction?.[field] ?? 0), 0);
      const nodes = statuses.map(({ eviction }, i) => `${eviction?.state} at ${mib[i]} MiB`).join(', ');
      shell.say(
        `${grouped(tally.written)} written, ${grouped(keys)} kept, ${tally.refused} refused; ${nodes}`,
      );
      return keys;
    };

    await first.config('SET', 'cache-keys', '0:cache:*');
    await sendOrThrow(
      commands(OTHER_KEYS, (i) => ['set', `other:${i}`, 'v', ...(i % 2 === 0 ? [] : ['EX', '864000'])]),
    );
    await sendOrThrow(commands(hotKeys, (i) => ['set', `cache:hot:${i}`, value]));
    const startMs = clock.monotonicMs();
    const elapsedMs = () => clock.monotonicMs() - startMs;
    const isOver = () =>
      elapsedMs() > minutes * 60_000 || (tally.evicted > 0 && tally.written >= turnover * tally.capacity);
    let sampleAtMs = SAMPLE_MS;
    const drive = async (client: Redis, firstStep: number) => {
      for (let step = firstStep; !isOver(); step += clients.length) {
        host.checkNotInterrupted();
        await pause(clock, Math.max(0, (1000 * step * STEP_WRITES) / rate - elapsedMs()));
        await send(client, [
          ...commands(STEP_WRITES, (i) => ['set', coldKey(step * STEP_WRITES + i), value]),
          ...commands(STEP_READS, (i) => ['get', `cache:hot:${(step * STEP_READS + i) % hotKeys}`]),
        ]);
        tally.written += STEP_WRITES;
        if (elapsedMs() < sampleAtMs) continue;
        sampleAtMs += SAMPLE_MS;
        await sample();
      }
    };
    await Promise.all(clients.map(drive));
    const seconds = elapsedMs() / 1000;
    const lost = async (prefix: string, count: number) =>
      (await sendOrThrow(commands(count, (i) => ['exists', `${prefix}${i}`]))).filter((reply) => reply !== 1)
        .length;
    const [hotLost, otherLost] = [await lost('cache:hot:', hotKeys), await lost('other:', OTHER_KEYS)];
    const kept = await sample();
    return { ...tally, seconds, kept, hotLost, otherLost };
  },

  isComplete: ({ evicted, refused, failed, hotLost, otherLost }) =>
    evicted > 0 && refused + failed + hotLost + otherLost === 0,

  report: (result) => [
    ...table(
      [result],
      [
        ['seconds', (row) => grouped(row.seconds)],
        ['keys/s', (row) => grouped(row.written / row.seconds)],
        ['capacity', (row) => grouped(row.capacity)],
        ['turnover', (row) => (row.written / row.capacity).toFixed(1)],
        ['kept', (row) => grouped(row.kept)],
        ['evicted', (row) => grouped(row.evicted)],
        ['spared', (row) => grouped(row.spared)],
        ['examined', (row) => grouped(row.examined)],
        ['peak, MiB', (row) => grouped(row.peakMib)],
      ],
    ),
    '',
    `Refused writes: ${grouped(result.refused)}. Other failures: ${grouped(result.failed)}.`,
    `Hot keys lost: ${result.hotLost}. Keys lost outside the cache: ${result.otherLost}.`,
  ],
});

async function mountDisks(parent: string, mebibytes: number, host: Host): Promise<Record<string, string>> {
  const dataOf: Record<string, string> = {};
  for (const name of NODES) {
    const disk = await SmallDisk.mount(parent, mebibytes);
    if (disk === undefined)
      throw new Error('cannot mount a tmpfs; use --disk 0 to test the memory limit instead');
    host.track(disk);
    dataOf[name] = disk.data;
  }
  return dataOf;
}
