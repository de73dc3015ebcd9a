/** `kvd dev` as one uses it: nodes that come up, serve `kvcli`, stop at Ctrl-C and find their data again. */
import { spawnSync } from 'node:child_process';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { isRunning } from '../../bench/servers/is-running.ts';
import { IS_LONG, inFull } from '../support/long.ts';
import { close, freeBasePort, freePorts, HOST, isFree, listen } from './ports.ts';
import { type Program, run, startProgram, until } from './program.ts';

const NODES = inFull(5, 3);
const STOP_MS_MAX = 5000;
const BYTES = Uint8Array.from({ length: 100_000 }, (_, i) => (i * 7 + (i >> 8)) & 0xff);

interface Place {
  readonly basePort: number;
  readonly data: string;
}

if (IS_LONG)
  t.test('the nodes serve, stop at Ctrl-C, and find their data again, even when one has none', async (t) => {
    const added = `n${NODES + 1}`;
    const place = await makePlace(t);
    const host = `${HOST}:${place.basePort}`;
    const kvcli = (args: string[], input?: Uint8Array) =>
      run(t, 'kvcli', ['-h', host, ...args], input === undefined ? {} : { input });
    const dev = await startDev(t, place);
    const pids = pidsOf(dev, place, t);
    const typed = spawnSync('sh', { cwd: tmpdir(), input: commandsToTry(dev).join('\n'), encoding: 'utf8' });
    t.matchStrict(
      typed.stdout,
      /^hello\n?n1 at 127\.0\.0\.1:\d+ /m,
      `as printed, in another folder: ${typed.stderr}`,
    );
    t.equal((await kvcli(['dev', 'add', '--wait'])).code, 0);
    t.matchStrict((await kvcli(['members'])).stdout.toString(), new RegExp(`^${added} .* up `, 'm'));
    const removed = await kvcli(['dev', 'remove', '--wait']);
    t.matchStrict(removed.stdout.toString(), new RegExp(`^${added} +leaves (.|\\n)*\\ndone in `, 'm'));
    t.strictSame(outcome(await kvcli(['set', 'foo', 'bar'])), [0, '', ''], 'set is silent');
    t.strictSame(
      outcome(await kvcli(['get', 'foo'])),
      [0, 'bar', ''],
      'get writes the bytes and nothing else',
    );
    t.strictSame(outcome(await kvcli(['get', 'nobody'])), [1, '', ''], 'an absent key is exit code 1');
    t.equal((await kvcli(['set', 'bytes', '-'], BYTES)).code, 0);
    t.ok((await kvcli(['get', 'bytes'])).stdout.equals(BYTES), 'any bytes come back as they went');
    const refused = await kvcli(['-w', '4', 'set', 'foo', 'never']);
    t.strictSame([refused.code, refused.stdout.length], [2, 0], 'an error is exit code 2');
    t.matchStrict(refused.stderr, /QUORUM_UNAVAILABLE.*did not happen/);
    const [elsewhere] = await freePorts(1);
    const unreachable = await run(t, 'kvcli', ['-h', `${HOST}:${elsewhere}`, 'get', 'foo']);
    t.strictSame([unreachable.code, unreachable.stdout.length], [2, 0], 'so is a node that is not there');
    t.matchStrict(unreachable.stderr, new RegExp(`${HOST}:${elsewhere}`));
    // It tells its clients for some seconds that it is no member any more.
    await dev.says(new RegExp(`${added} │ has left the cluster`));
    t.notMatch(dev.stderr, /cluster configuration|administrative action|ERROR/);
    await stopWith(t, dev, [dev.pid]);
    await nothingIsLeft(t, place, pids);

    const again = await startDev(t, place);
    const newPids = pidsOf(again, place, t);
    t.strictSame(outcome(await kvcli(['get', 'foo'])), [0, 'bar', ''], 'the data is there');
    t.ok((await kvcli(['get', 'bytes'])).stdout.equals(BYTES));
    // A terminal sends Ctrl-C to everything that runs in it.
    await stopWith(t, again, [again.pid, ...newPids]);
    await nothingIsLeft(t, place, newPids);

    // The first node is the one that founds when there is nothing; here there is a cluster, which it has to join.
    await rm(join(place.data, 'n1'), { recursive: true });
    const third = await startDev(t, place);
    const lastPids = pidsOf(third, place, t);
    t.strictSame(
      outcome(await kvcli(['get', 'foo'])),
      [0, 'bar', ''],
      'without the data of n1 everything is there',
    );
    t.ok((await kvcli(['get', 'bytes'])).stdout.equals(BYTES));
    t.equal((await kvcli(['health', '--wait'])).code, 0, 'n1 gets its data back');
    const { stdout } = await kvcli(['--json', 'status']);
    t.equal(JSON.parse(stdout.toString()).state, 'serving');
    t.strictSame(outcome(await kvcli(['set', 'foo', 'new'])), [0, '', '']);
    t.strictSame(outcome(await kvcli(['get', 'foo'])), [0, 'new', '']);
    await stopWith(t, third, [third.pid]);
    await nothingIsLeft(t, place, lastPids);
  });

t.test('writes during startup succeed, and all nodes come up', async (t) => {
  const place = await makePlace(t);
  const kvcli = (...args: string[]) => run(t, 'kvcli', ['-h', `${HOST}:${place.basePort}`, ...args]);
  const dev = startProgram(t, 'kvd', devArgs(place));
  await until('a write is done', async () => (await kvcli('set', 'early', 'value')).code === 0);
  await dev.says(/^Ctrl-C stops all nodes/m);
  const pids = pidsOf(dev, place, t);
  t.strictSame(outcome(await kvcli('get', 'early')), [0, 'value', '']);
  await stopWith(t, dev, [dev.pid]);
  await nothingIsLeft(t, place, pids);
});

t.test('--log-level reaches the nodes, and shows their logs', async (t) => {
  const dev = startProgram(
    t,
    'kvd',
    [...devArgs(await makePlace(t)), '--nodes', '1', '--log-level', 'info'],
    { env: { QUORAL_LOG_LEVEL: 'error' } },
  );
  await dev.says(/^n1 │ INFO the cluster was formed by n1/m);
  await stopWith(t, dev, [dev.pid]);
});

t.test('a taken port is named, with what to do, and no node is left', async (t) => {
  const place = await makePlace(t);
  const taken = place.basePort + 2;
  const server = await listen(taken);
  t.teardown(() => close(server));
  const dev = startProgram(t, 'kvd', devArgs(place));
  t.strictSame(await dev.ended(), { code: 1, signal: null });
  t.equal(dev.stdout.length, 0);
  t.equal(dev.said.length, 1, 'one line');
  t.matchStrict(dev.said[0], new RegExp(`port ${taken} .*is taken.*--base-port \\d+ --data \\S`));
  t.strictSame(await readdir(place.data).catch(() => []), [], 'no node was started');
});

t.test('when the parent is killed with kill −9, the nodes end by themselves', async (t) => {
  const place = await makePlace(t);
  const dev = await startDev(t, place);
  const pids = pidsOf(dev, place, t);
  dev.kill('SIGKILL');
  t.strictSame(await dev.ended(), { code: null, signal: 'SIGKILL' });
  await nothingIsLeft(t, place, pids);
});

async function makePlace(t: Test): Promise<Place> {
  const directory = await mkdtemp(join(tmpdir(), 'quoral-dev-'));
  t.teardown(() => rm(directory, { recursive: true, force: true }));
  return { basePort: await freeBasePort(NODES + 1), data: join(directory, 'data') };
}

function devArgs({ basePort, data }: Place): string[] {
  return ['dev', '--nodes', `${NODES}`, '--base-port', `${basePort}`, '--data', data];
}

async function startDev(t: Test, place: Place): Promise<Program> {
  const dev = startProgram(t, 'kvd', devArgs(place));
  await dev.says(/^Ctrl-C stops all nodes/m);
  return dev;
}

/** The processes of the table that was printed, each of which ends with the test. */
function pidsOf(dev: Program, { basePort, data }: Place, t: Test): number[] {
  const text = dev.stdout.toString();
  const pids = Array.from({ length: NODES }, (_, i) => {
    const row = new RegExp(`^n${i + 1} +${HOST}:${basePort + i} +(\\d+) +${join(data, `n${i + 1}`)}$`, 'm');
    return Number(row.exec(text)?.[1] ?? Number.NaN);
  });
  t.ok(pids.every(isRunning), `the table names processes that run:\n${text}`);
  t.equal(new Set([dev.pid, ...pids]).size, NODES + 1, 'each node is a process of its own');
  t.teardown(() => {
    for (const pid of pids) if (isRunning(pid)) process.kill(pid, 'SIGKILL');
  });
  return pids;
}

/** The commands of the banner. */
function commandsToTry(dev: Program): string[] {
  const lines = [...dev.stdout.toString().matchAll(/^ {2}((?:alias|kvcli) .+)$/gm)].map(([, line]) => line!);
  if (lines.length < 3) throw new Error('no commands to try were printed');
  return lines;
}

/** Sends SIGINT, and measures from outside how long the cluster takes to end. */
async function stopWith(t: Test, dev: Program, pids: readonly number[]): Promise<void> {
  const startMs = performance.now();
  for (const pid of pids) process.kill(pid, 'SIGINT');
  const exit = await dev.exited;
  const stoppedMs = performance.now() - startMs;
  t.strictSame(exit, { code: 0, signal: null }, 'Ctrl-C is a good end');
  t.ok(stoppedMs < STOP_MS_MAX, `it took ${Math.round(stoppedMs)} ms`);
}

async function nothingIsLeft(t: Test, { basePort }: Place, pids: readonly number[]): Promise<void> {
  await until(`processes ${pids.join(', ')} are gone`, () => !pids.some(isRunning));
  const ports = pids.map((_, i) => basePort + i);
  await until(`ports ${ports.join(', ')} are free`, async () =>
    (await Promise.all(ports.map(isFree))).every(Boolean),
  );
  t.pass('no process is left, and the ports are free');
}

function outcome({ code, stdout, stderr }: Awaited<ReturnType<typeof run>>): [number | null, string, string] {
  return [code, stdout.toString('latin1'), stderr];
}
