/**
 * The disk of a node damages the newest file while the node is down. With --fsync always, and two others of which one was away
 * when the newest values were written, no client may read an older one: the node must not vote on what it has lost. The short form has one
 * damage; `../storage/log/damaged-files.test.ts` has them all, without nodes.
 */
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { type KvClient, KvError } from '../../src/client/index.ts';
import { IS_LONG, inFull } from '../support/long.ts';
import { RealCluster } from '../support/real-cluster.ts';
import { until } from './program.ts';

const KEYS = Array.from({ length: inFull(300, 120) }, (_, i) => `key:${i}`);
const SYNC_MS_MAX = 60_000;
const SECTOR_BYTES = 512;

/** What becomes of the file, given also what it held when half of the newest values were written; undefined: it is gone. */
type Damage = (file: Buffer, older: Buffer) => Buffer | undefined;

const LOG_DAMAGE: Readonly<Record<string, Damage>> = {
  'a flipped bit': (file) => {
    file[file.length >>> 1]! ^= 0x10;
    return file;
  },
  'a sector of zeros': (file) => file.fill(0, SECTOR_BYTES * 40, SECTOR_BYTES * 41),
  'cut short': (file) => file.subarray(0, file.length >>> 1),
  emptied: () => Buffer.alloc(0),
  missing: () => undefined,
  'an older copy': (_, older) => older,
};

// Mostly they wait: a node that has lost something votes again when no request from before can be in flight.
t.jobs = 4;
for (const [name, damage] of Object.entries(LOG_DAMAGE).slice(0, IS_LONG ? undefined : 1))
  t.test(name, { buffered: true }, (t) => strike(t, damage));

async function strike(t: Test, damage: Damage): Promise<void> {
  const cluster = await RealCluster.start(t, 3, ['--fsync', 'always']);
  const client = await cluster.client();
  const { data } = cluster.node('n1');
  await write(client, KEYS, 'old');
  // A stop ends the log, so only the new values are in the newest one.
  await cluster.node('n1').end('SIGTERM');
  await cluster.restart('n1');
  await cluster.agree();
  await cluster.kill('n3');
  await write(client, KEYS.slice(KEYS.length / 2), 'new');
  const older = readFileSync(newestFile(data));
  await write(client, KEYS.slice(0, KEYS.length / 2), 'new');
  await cluster.kill('n1', 'n2');

  const name = newestFile(data);
  const damaged = damage(readFileSync(name), older);
  if (damaged === undefined) rmSync(name);
  else writeFileSync(name, damaged);
  await cluster.restart('n1', 'n3');
  const alone = await outcomes(client);
  t.equal(alone.filter((value) => value?.startsWith('old')).length, 0, 'old values from n1 and n3');

  await cluster.restart('n2');
  const isServing = async (): Promise<boolean> => (await cluster.status('n1')).state === 'serving';
  await until('n1 votes again', isServing, SYNC_MS_MAX);
  t.equal((await outcomes(client)).filter((value) => value?.startsWith('new')).length, KEYS.length);
}

async function write(client: KvClient, keys: readonly string[], value: string): Promise<void> {
  for (const key of keys) await client.set(key, value.padEnd(400, '.'));
}

/** What each key reads as; `refused` when the read fails. */
function outcomes(client: KvClient): Promise<(string | null)[]> {
  return Promise.all(
    KEYS.map((key) =>
      client.get(key, { timeoutMs: 3000 }).catch((error: unknown) => {
        if (error instanceof KvError) return 'refused';
        throw error;
      }),
    ),
  );
}

function newestFile(data: string): string {
  const path = join(data, 'log-engine');
  const found = readdirSync(path).filter((name) => /^\d+\.data$/.test(name));
  if (found.length === 0) throw new Error(`there is no such file in ${path}`);
  return join(path, found.sort().at(-1)!);
}
