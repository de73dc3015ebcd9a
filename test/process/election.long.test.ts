/** Leases and elections on real nodes, under kills and pauses of nodes and candidates. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { RealCluster } from '../support/real-cluster.ts';
import { type ProgramName, startProgram, until } from './program.ts';

const CANDIDATE = join(import.meta.dirname, 'candidate.js') as ProgramName;
const cluster = await RealCluster.start(t, 3);
const kv = await cluster.client();

interface Term {
  readonly id: string;
  readonly token: number;
}

function termsIn(text: string): Term[] {
  return [...text.matchAll(/^(\S+) (\d+)\n/gm)].map(([, id, token]) => ({ id: id!, token: Number(token) }));
}

/** @param terms in their true order. @param requests in the order in which the resource received them. */
function check(terms: readonly Term[], requests: readonly Term[]) {
  const problems = new Set<string>();
  for (const [i, term] of terms.slice(1).entries())
    if (term.id !== terms[i]!.id && term.token <= terms[i]!.token) problems.add('a token did not grow');
  let [highestToken, latestTerm, rejected] = [0, 0, 0];
  for (const { id, token } of requests) {
    if (token < highestToken) {
      rejected++;
      continue;
    }
    const position = terms.findIndex((term) => term.id === id);
    if (position < latestTerm) problems.add('the resource accepted a leader after its successor');
    [highestToken, latestTerm] = [token, position];
  }
  return { problems: [...problems], rejected };
}

function startElection(t: Test, name: string, count: number, ...flags: string[]) {
  const file = join(cluster.directory, name);
  writeFileSync(file, '');
  const args = [cluster.addresses.join(), name, file, ...flags];
  const candidates = Array.from({ length: count }, () =>
    startProgram(t, CANDIDATE, args, { hasChannel: true }),
  );
  const requests = () => termsIn(readFileSync(file, 'utf8'));
  const leaderAfter = (previous?: string) =>
    until('a new leader uses the resource', async () => {
      const id = (await kv.election(name).leader())?.valueText;
      if (id === undefined || id === previous || !requests().some((each) => each.id === id)) return false;
      return { id, program: candidates.find(({ pid }) => id.startsWith(`${pid}.`))! };
    });
  return {
    leaderAfter,
    /** Stops the leader until it has a successor. */
    async depose(signal: 'SIGSTOP' | 'SIGKILL', fault?: () => unknown): Promise<void> {
      const { id, program } = await leaderAfter();
      program.kill(signal);
      await fault?.();
      await leaderAfter(id);
      if (signal === 'SIGKILL') return;
      program.kill('SIGCONT');
      await program.says(new RegExp(`^${id} ended`, 'm'));
    },
    async check() {
      const received = requests();
      return check(termsIn((await until('the terms', () => kv.get(`${name}:terms`)))!), received);
    },
  };
}

await t.test('a lease and an election work through every method', async (t) => {
  const lease = await kv.lease({ ttlMs: 60_000 });
  await Promise.all(['a', 'b', 'c'].map((key) => lease.set(key, 'v')));
  await kv.set('c', 'v');
  t.equal(await lease.delete('a'), true);
  t.strictSame(await kv.getMany(['a', 'b', 'c']), [null, 'v', 'v']);
  await lease.close();
  t.strictSame([await kv.getMany(['b', 'c']), lease.signal.aborted], [[null, 'v'], true]);

  const election = kv.election('methods', { ttlMs: 60_000 });
  const leaders = election.observe();
  for (const end of [() => election.resign(), () => election[Symbol.asyncDispose]()]) {
    const { token, signal } = await election.campaign('ada');
    for (const leader of [await election.leader(), (await leaders.next()).value])
      t.matchStrict(leader, { valueText: 'ada', token });
    await end();
    t.strictSame([(await leaders.next()).value, signal.aborted], [null, true]);
  }
  await leaders.return();
});

await t.test('the checker catches tokens that do not grow', async (t) => {
  const election = startElection(t, 'planted', 2, 'planted');
  const problems = await until('both violations', async () => {
    await election.depose('SIGSTOP');
    const { problems } = await election.check();
    return problems.length > 1 && problems;
  });
  t.strictSame(problems, ['a token did not grow', 'the resource accepted a leader after its successor']);
});

await t.test('tokens only grow, and a resource that checks them never accepts two leaders', async (t) => {
  const election = startElection(t, 'faults', 3);
  await election.depose('SIGSTOP', () => cluster.kill('n1'));
  await cluster.restart('n1');
  await cluster.agree();
  await election.depose('SIGKILL', () => cluster.node('n2').signal('SIGSTOP'));
  cluster.node('n2').signal('SIGCONT');
  await election.depose('SIGSTOP');
  const { id, program } = await election.leaderAfter();
  await cluster.kill('n1', 'n2', 'n3');
  await program.says(new RegExp(`^${id} ended`, 'm'));
  await cluster.restart('n1', 'n2', 'n3');
  await election.leaderAfter(id);
  const { problems, rejected } = await election.check();
  t.strictSame(problems, []);
  t.ok(rejected > 0, `${rejected} requests of former leaders were rejected`);
});
