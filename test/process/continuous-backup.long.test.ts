/** `kvcli backup --follow` as a real process: paged values, a killed follower, a restarted node, and the restore of earlier moments. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { PATIENT, RealCluster } from '../support/real-cluster.ts';
import { run, startProgram, until } from './program.ts';

const FIELDS = 3000;

t.test('each moment restores what the cluster had then', async (t) => {
  const cluster = await RealCluster.start(t, 3);
  const directory = join(cluster.directory, 'backup');
  const hosts = ['-h', cluster.addresses.join(','), '--timeout', '10s'];
  const kvcli = async (args: readonly string[], input?: string) => {
    const { code, stdout, stderr } = await run(
      t,
      'kvcli',
      [...hosts, ...args],
      input === undefined ? {} : { input },
    );
    t.equal(code, 0, `${args.slice(0, 2).join(' ')}: ${stderr}`);
    return stdout.toString();
  };
  const exported = async () => (await kvcli(['export', '-', '--quiet'])).split('\n').sort().join('\n');
  const follow = () =>
    startProgram(t, 'kvcli', [...hosts, 'backup', '--follow', directory, '--every', '200ms']);
  const client = await cluster.client(PATIENT);
  const moments: { at: string; state: string }[] = [];
  const mark = async (name: string) => {
    await until('the mark is written', () => client.set(name, '1').then(() => true));
    const changes = ['backup', 'changes', directory, '--since', '1d', '--prefix', name];
    await until('the mark is saved', async () => (await run(t, 'kvcli', changes)).stdout.length > 0);
    moments.push({ at: new Date().toISOString(), state: await exported() });
  };

  let follower = follow();
  await follower.says(/following the changes/);
  const hashOf = (fields: number) =>
    Object.fromEntries(Array.from({ length: fields }, (_, i) => [`f${i}`, `${i}`.padEnd(500, '.')]));
  const records = [
    { key: 'large', type: 'hash', value: hashOf(FIELDS), fieldExpiresAt: { f1: 4e12 } },
    { key: 'paged', type: 'hash', value: hashOf(100), expiresAt: 4e12 },
    { key: 'list', type: 'list', value: Object.values(hashOf(FIELDS)) },
    { key: 'other', db: 1, type: 'string', value: 'x' },
  ];
  await kvcli(['import', '-', '--quiet'], records.map((record) => JSON.stringify(record)).join('\n'));
  await kvcli([], 'setrange text 100000 a\nsetrange text 5 b\n');
  await mark('first');
  await kvcli([], 'hset large f7 new\nhdel paged f3\nlpop list\nsetrange text 50000 c\n');
  await mark('second');

  follower.kill('SIGKILL');
  await follower.ended();
  await kvcli([], 'del paged\nhset large f8 new\n');
  follower = follow();
  await mark('third');
  const restarted = cluster.nodes[0]!;
  await restarted.end('SIGTERM');
  await restarted.up();
  await cluster.agree();
  await mark('fourth');
  follower.kill('SIGINT');
  t.equal((await follower.ended()).code, 0);
  t.equal((await readdir(directory)).filter((name) => name.endsWith('.full')).length, 1, follower.stderr);

  await kvcli(['backup', 'verify', directory]);
  for (const { at, state } of moments) {
    await kvcli(['flushall']);
    await kvcli(['restore', directory, '--at', at]);
    t.ok((await exported()) === state, `the state at ${at}`);
  }
});
