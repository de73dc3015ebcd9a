/**
 * A hash that exceeds the cache is moved, damaged, backed up and restored on real nodes, while a client adds fields all
 * over it. `LARGE_COLLECTION_MIB` sets its size.
 */

import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Redis } from 'ioredis';
import t, { type Test } from 'tap';
import type { KvClient } from '../../src/client/index.ts';
import { inFull } from '../support/long.ts';
import { RealCluster } from '../support/real-cluster.ts';
import { run, until } from './program.ts';

const MIB = Number(process.env.LARGE_COLLECTION_MIB ?? inFull(20, 8));
const FIELDS = MIB * 2048;
const FIELDS_PER_CALL = 1024;
const BOUND_MS = 60_000 + MIB * 2000;
const KEY = 'large';

const fieldOf = (i: number) => `field:${`${i}`.padStart(8, '0')}`;
const contentOf = (field: string) =>
  createHash('shake256', { outputLength: 372 }).update(field).digest('base64');
const addedField = (turn: number) => `${fieldOf((turn * 179_424_673) % FIELDS)}+${turn}`;

t.test(`a hash of ${MIB} MiB`, { timeout: 5 * BOUND_MS }, async (t) => {
  const options = ['--cache-mb', `${Math.ceil(MIB / 4)}`];
  const cluster = await RealCluster.start(t, 3, options);
  const kv = await cluster.client();
  for (let from = 0; from < FIELDS; from += FIELDS_PER_CALL) {
    const fields = Array.from({ length: FIELDS_PER_CALL }, (_, i) => fieldOf(from + i));
    await kv.hashSet(KEY, new Map(fields.map((field) => [field, contentOf(field)])));
  }
  const writer = startWriter(t, kv);

  await (await cluster.add({ name: 'n4', options, join: cluster.addresses })).up();
  await kvcli(t, cluster, 'cluster', 'moves', '--wait');
  await kvcli(t, cluster, 'cluster', 'leave', 'n1');
  await kvcli(t, cluster, 'cluster', 'moves', '--wait');
  await cluster.kill('n1');
  cluster.forget('n1');
  t.ok(writer.acknowledged > 0, 'writes went on during the move');

  await cluster.node('n2').end('SIGTERM');
  t.ok(damage(cluster.node('n2').data) > 0, 'pages of n2 are damaged');
  await cluster.restart('n2');
  await cluster.agree();

  const file = join(cluster.directory, 'large.backup');
  const before = writer.acknowledged;
  await kvcli(t, cluster, 'backup', file);
  const after = writer.acknowledged;
  await writer.stop();

  await until('n2 votes again', async () => (await cluster.status('n2')).state === 'serving', BOUND_MS);
  await cluster.kill('n3');
  const redis = new Redis(cluster.node('n2').address);
  t.teardown(() => redis.disconnect());
  const throughDamaged: Scan = (cursor) => redis.hscan(KEY, cursor, 'COUNT', FIELDS_PER_CALL);
  t.equal(await addedIn(t, throughDamaged), writer.acknowledged, 'the new node supplies the damaged pages');
  redis.disconnect();
  await cluster.kill('n4');
  await cluster.node('n2').end('SIGTERM');
  await cluster.restart('n2');
  t.equal(await addedIn(t, scanOfOneReplica(kv)), writer.acknowledged, 'n2 has repaired its disk');
  await cluster.kill('n2');

  const target = await RealCluster.start(t, 1, options);
  await kvcli(t, target, 'restore', file);
  const restored = await addedIn(t, scanOfOneReplica(await target.client()));
  t.ok(
    restored >= before && restored <= after + 1,
    `the backup has ${restored} writes, of ${before} to ${after + 1}`,
  );
});

async function kvcli(t: Test, cluster: RealCluster, ...args: string[]) {
  const { code, stderr } = await run(
    t,
    'kvcli',
    ['-h', cluster.addresses.at(-1)!, '--timeout', '10s', ...args],
    { boundMs: BOUND_MS },
  );
  t.equal(code, 0, `kvcli ${args.join(' ')}`, { stderr });
}

/** Adds one field after another, and repeats each until it is acknowledged. */
function startWriter(t: Test, kv: KvClient) {
  let isStopped = false;
  const writer = {
    acknowledged: 0,
    stop() {
      isStopped = true;
      return done;
    },
  };
  const done: Promise<void> = (async () => {
    for (; !isStopped; await delay(20)) {
      const field = addedField(writer.acknowledged);
      await until('a write is acknowledged', () => kv.hashSet(KEY, field, contentOf(field)), BOUND_MS);
      writer.acknowledged++;
    }
  })();
  t.teardown(writer.stop);
  return writer;
}

/** Flips a bit in every stored copy of ten values. @returns how many it found. */
function damage(data: string) {
  const values = Array.from({ length: 10 }, (_, i) =>
    contentOf(fieldOf(Math.floor((i * FIELDS) / 10))).slice(100, 130),
  );
  let count = 0;
  for (const name of readdirSync(data, { recursive: true, encoding: 'utf8' })) {
    if (!name.endsWith('.data')) continue;
    const bytes = readFileSync(join(data, name));
    for (const value of values)
      for (let at = bytes.indexOf(value); at >= 0; at = bytes.indexOf(value, at), count++) bytes[at]! ^= 1;
    writeFileSync(join(data, name), bytes);
  }
  return count;
}

type Scan = (cursor: string) => Promise<[string, string[]]>;

function scanOfOneReplica(kv: KvClient): Scan {
  return (cursor) => kv.command('HSCAN', KEY, cursor, 'COUNT', FIELDS_PER_CALL, { r: 1 });
}

/** Checks every field. @returns how many the writer has added. */
async function addedIn(t: Test, scan: Scan) {
  const fields = new Set<string>();
  let [cursor, wrong] = ['@', 0];
  while (cursor !== '0') {
    const [next, strings] = await until('a part of the hash is read', () => scan(cursor), BOUND_MS);
    for (let i = 0; i < strings.length; i += 2) {
      fields.add(strings[i]!);
      if (strings[i + 1] !== contentOf(strings[i]!)) wrong++;
    }
    cursor = next;
  }
  let [missing, added] = [0, 0];
  for (let i = 0; i < FIELDS; i++) if (!fields.delete(fieldOf(i))) missing++;
  while (fields.delete(addedField(added))) added++;
  t.strictSame({ wrong, missing, unexpected: fields.size }, { wrong: 0, missing: 0, unexpected: 0 });
  return added;
}
