/** Someone deletes or moves the files of a real node while it runs, and is idle. */
import { existsSync } from 'node:fs';
import { mkdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { RealCluster } from '../support/real-cluster.ts';
import { run, until } from './program.ts';

const KEYS = Array.from({ length: 100 }, (_, i) => `key:${i}`);

function enters(cluster: RealCluster, name: string, state: string): Promise<unknown> {
  return until(`${name} is ${state}`, async () => (await cluster.status(name)).state === state);
}

t.test('a node of three', async (t) => {
  const cluster = await RealCluster.start(t, 3);
  const client = await cluster.client();
  await client.setMany(KEYS.map((key): [string, string] => [key, 'value']));
  const { data, program } = cluster.node('n2');
  const kvcli = (...words: string[]) => run(t, 'kvcli', ['-h', cluster.node('n1').address, ...words]);
  const canStopAnother = async () => (await kvcli('health', '--can-stop', 'n3')).code === 0;
  t.ok(await canStopAnother());

  await t.test('takes a deleted lock again', async (t) => {
    await rm(join(data, 'log-engine', 'lock'), { recursive: true });
    await program.says(/storage reopened/);
    const second = await cluster.make({ name: 'n2', data });
    second.start();
    t.equal((await second.program.ended()).code, 1);
    t.matchStrict(second.program.stderr, /has it open/);
  });

  await t.test('stays failed on another directory, and resumes on its own', async (t) => {
    await rename(data, `${data}-moved`);
    await mkdir(data);
    await program.says(/the data directory was deleted, replaced or unmounted/);
    t.notOk(await canStopAnother());
    t.matchStrict(
      (await kvcli('status')).stdout.toString(),
      /n2: storage failed: the data directory was deleted/,
    );
    t.notOk(existsSync(join(data, 'log-engine')));
    await rm(data, { recursive: true });
    await rename(`${data}-moved`, data);
    await enters(cluster, 'n2', 'serving');
    t.notMatch(program.stderr, /may have lost/);
  });

  await t.test('recovers a deleted engine folder from its peers', async (t) => {
    await rm(join(data, 'log-engine'), { recursive: true });
    await program.says(/this node may have lost its data/);
    t.notOk(await canStopAnother());
    await enters(cluster, 'n2', 'serving');
    await cluster.kill('n1', 'n2', 'n3');
    await cluster.restart('n2', 'n3');
    await until('the keys are read', async () => (await client.get(KEYS[0]!)) !== null);
    const values = await Promise.all(KEYS.map((key) => client.get(key)));
    t.strictSame([...new Set(values.map(String))], ['value']);
  });
});
