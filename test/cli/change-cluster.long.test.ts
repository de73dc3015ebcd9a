/** `kvcli cluster` against real nodes, on a virtual clock. */
import t from 'tap';
import type { MoveProgress } from '../../src/base/overview.ts';
import { moveProgress } from '../../src/membership/changes/move-progress.ts';
import { progressLine, slotsToCopy } from '../../src/monitoring/progress-text.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';
import { interruptible, kvcli } from './virtual-kvcli.ts';

const KEYS = Array.from({ length: 60 }, (_, i) => `key-${i}`);

async function filled(nodes: readonly string[]): Promise<Cluster> {
  const cluster = await Cluster.formed({ nodes });
  const client = cluster.client(nodes[0]!);
  const answers = await cluster.until(Promise.all(KEYS.map((key) => client.set(key, 'v'))));
  for (const answer of answers) if (brief(answer) !== 'done') throw new Error(brief(answer));
  return cluster;
}

const members = async (cluster: Cluster, at: string): Promise<string> => {
  const { members } = await cluster.status(at);
  return (members as { name: string; weight: number }[]).map((m) => `${m.name}${m.weight}`).join(' ');
};

/** The members whose failure node `a` has confirmed. */
async function faulty(cluster: Cluster): Promise<string> {
  const views = (await kvcli(cluster, 'a', 'members', '--json')).json();
  return views.flatMap(({ name, state }) => (state === 'faulty' ? [name] : [])).join(' ');
}

t.test('plan shows what would move and changes nothing', async (t) => {
  const cluster = await filled(['a', 'b', 'c', 'd']);
  const { exitCode, text } = await kvcli(cluster, 'a', 'cluster', 'plan', 'leave', 'b');
  t.equal(exitCode, 0);
  t.matchStrict(
    text,
    /^NAME +CHANGE +SHARE +AFTER +COPIES +BYTES\na +- +2\d\.\d % +33\.3 % +[\d,]+ slots +[\d.]+ KiB\n/,
  );
  t.matchStrict(text, /\nb +leaves +2\d\.\d % +0\.0 % +- +-\n/);
  t.matchStrict(text, /\n\n3,\d\d\d slot replicas to copy, about [\d.]+ KiB\n$/);
  const join = await kvcli(cluster, 'a', 'cluster', 'plan', 'join', 'e', '--weight', '2', '--json');
  const [{ plan }] = join.json() as [{ plan: { members: { name: string; slots: number; after: object }[] } }];
  const e = plan.members.at(-1)!;
  t.matchStrict(e, { name: 'e', before: null, after: { weight: 2 } });
  t.ok(e.slots > 3000, `${e.slots} slots`);
  t.equal((await cluster.status('a')).move, null);
  t.equal(await members(cluster, 'a'), 'a1 b1 c1 d1');
});

t.test('leave --wait returns once the member has left', async (t) => {
  const cluster = await filled(['a', 'b', 'c', 'd']);
  const { exitCode, text } = await kvcli(cluster, 'a', 'cluster', 'leave', 'b', '--wait');
  t.equal(exitCode, 0);
  t.matchStrict(text, /slot replicas to copy, about [\d.]+ KiB\ndone in [\d.]+ m?s\n$/);
  t.equal(await members(cluster, 'a'), 'a1 c1 d1');
  t.equal((await kvcli(cluster, 'a', 'cluster', 'moves')).text, 'no rebalance in progress\n');
});

t.test('leave without --wait returns at once, and status, members, ring and moves show it', async (t) => {
  const cluster = await filled(['a', 'b', 'c', 'd']);
  cluster.crash('d');
  await cluster.run(9000);
  const { text, exitCode } = await kvcli(cluster, 'a', 'cluster', 'leave', 'b');
  t.equal(exitCode, 0);
  t.matchStrict(text, /\nchange accepted; run "kvcli cluster moves" to see progress/);
  await cluster.run(500);
  const moves = await kvcli(cluster, 'c', 'cluster', 'moves');
  t.matchStrict(
    moves.text,
    /^b is leaving\n0 of 16 parts moved.*; waiting for d, which is not responding\n$/,
  );
  t.matchStrict(
    (await kvcli(cluster, 'a', 'status')).text,
    /\nmoves +0 of 16 parts moved.* waiting for d, which/,
  );
  t.matchStrict((await kvcli(cluster, 'a', 'members')).text, /BECOMES\n.*\nb .* is leaving\n/);
  t.matchStrict((await kvcli(cluster, 'a', 'ring')).text, /BECOMES\n.*\nb .* is leaving\n/);
  t.equal((await kvcli(cluster, 'c', 'cluster', 'abort', '--wait')).exitCode, 0);
  const listed = await kvcli(cluster, 'a', 'members');
  t.equal(listed.exitCode, 0);
  t.notMatch(listed.text, 'BECOMES');
  t.equal(await members(cluster, 'a'), 'a1 b1 c1 d1');
});

t.test('interrupting --wait does not stop the rebalance', async (t) => {
  const cluster = await filled(['a', 'b', 'c', 'd']);
  const interrupt = new AbortController();
  cluster.clock.setTimer(30, () => interrupt.abort());
  const args = ['-h', 'a:7400', 'cluster', 'leave', 'b', '--wait'];
  const { exitCode, notes } = await interruptible(cluster, interrupt.signal, ...args);
  t.equal(exitCode, 2);
  t.matchStrict(notes, [/interrupted; the rebalance continues in the background/]);
  t.equal(await members(cluster, 'a'), 'a1 b1 c1 d1');
  t.matchStrict((await kvcli(cluster, 'c', 'cluster', 'moves', '--wait')).text, /^done in /);
  t.equal(await members(cluster, 'a'), 'a1 c1 d1');
});

t.test('--wait names a dead member that blocks the rebalance, and the way out', async (t) => {
  const cluster = await filled(['a', 'b', 'c', 'd', 'e']);
  cluster.crash('d');
  await cluster.run(9000);
  const interrupt = new AbortController();
  cluster.clock.setTimer(2000, () => interrupt.abort());
  const args = ['-h', 'a:7400', 'cluster', 'leave', 'b', '--wait'];
  const { notes } = await interruptible(cluster, interrupt.signal, ...args);
  t.strictSame(notes.slice(0, -1), [
    'kvcli: data cannot move while d is down: restart it, or remove it permanently with "kvcli cluster remove d"; Ctrl-C stops waiting',
  ]);
  const removed = await kvcli(cluster, 'a', 'cluster', 'remove', 'd', '--wait');
  t.equal(removed.exitCode, 0);
  t.notMatch(removed.notes.join(), 'cannot move');
  t.equal(await members(cluster, 'a'), 'a1 c1 e1');
});

t.test('weight, zone, replicas and replace', async (t) => {
  const cluster = await filled(['a', 'b', 'c']);
  cluster.add('e', { weight: 0 });
  await cluster.until(cluster.start('e'));
  const weight = await kvcli(cluster, 'a', 'cluster', 'weight', 'a', '2.5', '--wait');
  t.matchStrict(weight.text, /\na +weight 1 → 2\.5 /);
  t.matchStrict(
    (await kvcli(cluster, 'a', 'cluster', 'zone', 'a', 'east', '--wait')).text,
    / zone - → east /,
  );
  t.matchStrict(
    (await kvcli(cluster, 'a', 'cluster', 'replicas', '2', '--wait')).text,
    /\n3 → 2 replicas per key; /,
  );
  t.matchStrict((await kvcli(cluster, 'a', 'cluster', 'replace', 'b', 'e', '--wait')).text, /\ndone in /);
  t.equal(await members(cluster, 'a'), 'a2.5 c1 e1');
  t.matchStrict(await cluster.status('c'), { replicas: 2, members: [{ name: 'a', zone: 'east' }] });
});

t.test('a rebalance can be paused, throttled and resumed', async (t) => {
  const cluster = await filled(['a', 'b', 'c', 'd']);
  const paused = await kvcli(cluster, 'a', 'cluster', 'pause');
  t.equal(paused.text, 'rebalancing paused; continue with "kvcli cluster resume"\n');
  await kvcli(cluster, 'c', 'cluster', 'leave', 'b');
  await cluster.run(5000);
  const waiting =
    /^b is leaving\n0 of 16 parts moved, [\d,]{5} slots to copy; waiting for an operator to run "kvcli cluster resume"\n$/;
  t.matchStrict((await kvcli(cluster, 'a', 'cluster', 'moves')).text, waiting);
  const throttled = await kvcli(cluster, 'a', 'cluster', 'throttle', '1kB/s');
  t.equal(throttled.text, 'rebalance rate limited to 1000 B/s per receiving member\n');
  t.equal((await kvcli(cluster, 'd', 'cluster', 'resume')).text, 'rebalancing resumed\n');
  await cluster.run(1000);
  t.equal(await members(cluster, 'a'), 'a1 b1 c1 d1', 'still on its way');
  await kvcli(cluster, 'a', 'cluster', 'throttle', 'off');
  t.matchStrict((await kvcli(cluster, 'c', 'cluster', 'moves', '--wait')).text, /^done in /);
  t.equal(await members(cluster, 'a'), 'a1 c1 d1');
});

t.test('a move reports its slots, bytes, rate and remaining time', async (t) => {
  const cluster = await filled(['a', 'b', 'c', 'd']);
  await kvcli(cluster, 'a', 'cluster', 'throttle', '1kB/s');
  await kvcli(cluster, 'a', 'cluster', 'leave', 'b');
  const look = async () =>
    (await kvcli(cluster, 'c', 'cluster', 'moves', '--json')).json()[0] as {
      moves: Record<string, number | null>;
      wishes: string[];
    };
  await cluster.run(1500);
  const [early, { text }] = [await look(), await kvcli(cluster, 'c', 'cluster', 'moves')];
  t.strictSame(early.wishes, ['b is leaving']);
  const { slots, slotsLeft, bytesCopied, bytesLeft, bytesPerSecond, etaMs } = early.moves;
  t.ok(slots! > 3000 && slotsLeft! > 0 && slotsLeft! < slots!, `${slotsLeft} of ${slots} slots are left`);
  t.ok(bytesCopied! > 0 && bytesLeft! > 0, `${bytesCopied} B are copied, ${bytesLeft} B left`);
  t.ok(bytesPerSecond! > 0 && etaMs! > 0, `${bytesPerSecond} B/s, ${etaMs} ms left`);
  t.matchStrict(
    text,
    /^b is leaving\n0 of 16 parts moved, \d+ slots \([\d.]+ K?i?B\) to copy, [\d.]+ K?i?B\/s, [\d.]+ m?s left/,
  );
  const startedMs = cluster.clock.monotonicMs();
  await kvcli(cluster, 'c', 'cluster', 'moves', '--wait');
  const tookMs = cluster.clock.monotonicMs() - startedMs;
  t.ok(tookMs > etaMs! / 3 && tookMs < etaMs! * 3, `${etaMs} ms were left, and it took ${tookMs}`);
  t.strictSame(await look(), { moves: null, wishes: [] });
});

t.test('remove --dead finds and removes the dead members', async (t) => {
  const cluster = await filled(['a', 'b', 'c', 'd']);
  t.matchStrict((await kvcli(cluster, 'a', 'cluster', 'remove', '--dead')).notes, [/no member is dead/]);
  cluster.crash('d');
  await cluster.run(9000);
  const removed = await kvcli(cluster, 'a', 'cluster', 'remove', '--dead', '--wait');
  t.equal(removed.exitCode, 0, removed.notes.join());
  t.equal(await members(cluster, 'a'), 'a1 b1 c1');
});

t.test('an invalid change is rejected with advice and leaves the epoch unchanged', async (t) => {
  const cluster = await filled(['a', 'b', 'c', 'd']);
  cluster.add('e', { weight: 0 });
  await cluster.until(cluster.start('e'));
  cluster.crash('d');
  await cluster.run(9000);
  const { epoch } = await cluster.status('a');
  const refused: [words: string, note: RegExp][] = [
    ['leave x', /there is no member "x"; the members are a, b, c, d, e .*\(did not happen\)/],
    ['leave d', /d is not responding, .*: restart it, or use "remove" if it is permanently lost/],
    ['remove a', /a is running: use "leave" to remove a live member/],
    ['remove b', /b is running: use "leave" to remove a live member/],
    ['remove d d', /d is listed twice/],
    ['remove', /specify the members to remove, or use --dead/],
    ['replace b c', /c already owns data: start the new node with --weight 0/],
    ['replace b e --dead', /b is running/],
    ['replace b b', /b cannot replace itself/],
    ['weight a 101', /weight must be between 0 and 100, not 101/],
    ['weight a much', /invalid weight "much": expected a number up to 100/],
    ['zone a a/b', /zone must have at most 64 letters, digits/],
    ['replicas 0', /replicas must be between 1 and 7/],
    ['replicas 2.5', /replicas must be between 1 and 7/],
    ['throttle fast', /invalid rate "fast": expected bytes per second, such as 20MB\/s, or "off"/],
    ['throttle 10B', /bytesPerSecond must be an integer from 1000/],
    ['plan join a', /a member named a already exists/],
    ['lave b', /unknown command 'lave'.*leave/],
    ['plan', /missing subcommand/],
    ['leave', /missing required argument 'name'/],
  ];
  for (const [words, note] of refused) {
    const { exitCode, notes } = await kvcli(cluster, 'a', 'cluster', ...words.split(' '));
    t.equal(exitCode, 2, words);
    t.matchStrict(notes, [note], words);
  }
  t.equal((await cluster.status('a')).epoch, epoch);
});

t.test('leaving fewer members than replicas needs --force', async (t) => {
  const cluster = await filled(['a', 'b', 'c']);
  const { exitCode, notes } = await kvcli(cluster, 'a', 'cluster', 'leave', 'c');
  t.equal(exitCode, 2);
  t.matchStrict(notes, [
    /only 2 members would store data, too few for 3 replicas of each key: .*override with --force/,
  ]);
  t.matchStrict((await kvcli(cluster, 'a', 'cluster', 'weight', 'c', '0')).notes, [/only 2 members/]);
  t.equal((await kvcli(cluster, 'a', 'cluster', 'leave', 'c', '--force', '--wait')).exitCode, 0);
  t.equal(await members(cluster, 'a'), 'a1 b1');
});

t.test('removing two lost members of three names both flags at once, and they suffice', async (t) => {
  const cluster = await filled(['a', 'b', 'c']);
  const run = (line: string) => kvcli(cluster, 'a', ...line.split(' '));
  for (const name of ['b', 'c']) cluster.crash(name);
  await cluster.eventually(async () => (await faulty(cluster)) === 'b c');
  const refusals: [flags: string, note: RegExp][] = [
    ['', /QUORUM_UNAVAILABLE: .*may lose.*only 1 member would.*override with --accept-loss --force \[/],
    [' --force', /override with --accept-loss \[/],
    [' --accept-loss', /override with --force \[/],
  ];
  for (const [flags, note] of refusals)
    t.matchStrict(await run(`cluster remove --dead${flags}`), { exitCode: 2, notes: [note] });
  t.equal((await run('cluster remove --dead --accept-loss --force --wait')).exitCode, 0);
  t.equal((await run('get key-0')).text, 'v');
});

t.test('removing a member that a recovery waits for names both flags too', async (t) => {
  const cluster = await filled(['a', 'b', 'c']);
  cluster.loseDisk('c');
  cluster.network.setDelay('b', 'c', [300, 300]);
  await cluster.until(cluster.start('c'));
  cluster.crash('b');
  await cluster.eventually(async () => (await faulty(cluster)) === 'b');
  const { notes } = await kvcli(cluster, 'a', 'cluster', 'remove', '--dead');
  t.matchStrict(notes, [/c lost data .*override with --accept-loss --force/]);
});

t.test('the progress of removing a dead member does not fall back at the cutover', async (t) => {
  const cluster = await filled(['a', 'b', 'c', 'd']);
  const survivors = ['a', 'b', 'c'];
  for (const pair of ['ab', 'ac', 'bc']) cluster.network.setDelay(pair[0]!, pair[1]!, [10, 10]);
  cluster.crash('d');
  await cluster.run(100);
  const early = await kvcli(cluster, 'a', 'cluster', 'remove', '--dead');
  t.matchStrict(early.notes.join(), /d is down, but .* not confirmed its failure/);
  await cluster.run(15_000);
  await kvcli(cluster, 'a', 'cluster', 'remove', '--dead');
  const seen: MoveProgress[] = [];
  while ((await members(cluster, 'a')) !== 'a1 b1 c1') {
    const reports = survivors.map((name) => ({ name, move: cluster.machine(name).node!.status().move }));
    if (reports.every(({ move }) => move)) seen.push(moveProgress(reports)!);
    await cluster.run(10);
  }
  const left = seen.map(slotsToCopy);
  t.ok(left[0]! > 0);
  t.strictSame(
    left,
    left.toSorted((a, b) => b - a),
  );
  t.matchStrict(seen.map(progressLine).join('\n'), /^16 of 16 parts moved, [\d,]+ slots catching up$/m);
});
