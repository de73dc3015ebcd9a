/** Redis transactions on three real nodes: under contention, beside plain writes, at a large size, and when a coordinator is killed. */
// @runsAlone because 50 queued transactions must each meet their deadline.
import t, { type Test } from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { encodeCommand, RespClient, type Word } from '../clients/resp-client.ts';
import { show } from '../clients/resp-reply.ts';
import { RealCluster } from '../support/real-cluster.ts';
import { until } from './program.ts';

const CLIENTS = 50;
const TRANSFERS_PER_CLIENT = 10;
const ACCOUNTS = Array.from({ length: 10 }, (_, i) => `account:${i}`);
const BALANCE = 1000;
const TOTAL = ACCOUNTS.length * BALANCE;

const cluster = await RealCluster.start(t, 3);
const random = new SeededRandom(1);

function connect(t: Test, index: number): Promise<RespClient> {
  return RespClient.open(t, cluster.addresses[index % 3]!);
}

/** The reply to EXEC. */
async function exec(client: RespClient, commands: readonly (readonly Word[])[]): Promise<string> {
  client.send(Buffer.concat([['MULTI'], ...commands, ['EXEC']].map((words) => encodeCommand(words))));
  return show((await client.replies(commands.length + 2)).at(-1)!);
}

/** Repeats a transaction that times out, as a large one can on a starved machine. */
function execInTime(client: RespClient, commands: readonly (readonly Word[])[]): Promise<string> {
  const attempt = async () => {
    const reply = await exec(client, commands);
    return !/^-.*(QUORUM_|BUSY)/.test(reply) && reply;
  };
  return until('a transaction ends in time', attempt, 120_000);
}

function transfer(client: RespClient): Promise<string> {
  const from = random.below(ACCOUNTS.length);
  const to = (from + 1 + random.below(ACCOUNTS.length - 1)) % ACCOUNTS.length;
  const amount = String(1 + random.below(20));
  return exec(client, [
    ['DECRBY', ACCOUNTS[from]!, amount],
    ['INCRBY', ACCOUNTS[to]!, amount],
  ]);
}

/** The sum of the balances in a reply, or the reply if it is an error. */
function sumOf(reply: string): number | string {
  return reply.startsWith('-')
    ? reply
    : (JSON.parse(reply) as string[]).reduce((sum, n) => sum + Number(n), 0);
}

const AUDITS: readonly ((client: RespClient) => Promise<number | string>)[] = [
  async (client) => sumOf(show(await client.command('MGET', ...ACCOUNTS))),
  async (client) =>
    sumOf(
      await exec(
        client,
        ACCOUNTS.map((account) => ['GET', account]),
      ),
    ),
];

/** Clients on all nodes that transfer until they are stopped, and one auditor of each kind. */
async function startBank(t: Test) {
  const clients = await Promise.all(Array.from({ length: CLIENTS }, (_, i) => connect(t, i)));
  const auditors = await Promise.all(AUDITS.map((_, i) => connect(t, 1 + i)));
  const commits = clients.map(() => 0);
  const errors: string[] = [];
  const sums: number[] = [];
  let isRunning = true;
  const transferring = clients.map(async (client, i) => {
    while (isRunning && !client.isClosed) {
      const reply = await transfer(client).catch((error: Error) => error.message);
      if (/^\[:-?\d+, :-?\d+\]$/.test(reply)) commits[i]!++;
      else errors.push(reply);
    }
  });
  const auditing = AUDITS.map(async (audit, i) => {
    while (isRunning) {
      const sum = await audit(auditors[i]!);
      if (typeof sum === 'number') sums.push(sum);
      else errors.push(sum);
    }
  });
  const total = () => commits.reduce((sum, count) => sum + count, 0);
  return {
    commits,
    errors,
    sums,
    total,
    async commitMore(count: number): Promise<void> {
      const wanted = total() + count;
      await until(`${wanted} transfers have committed`, () => total() >= wanted, 300_000);
    },
    async stop(): Promise<void> {
      await until('an audit has succeeded', () => sums.length > 0, 300_000);
      isRunning = false;
      await Promise.all([...transferring, ...auditing]);
    },
  };
}

const admin = await connect(t, 1);
await until('the cluster accepts transactions', async () => {
  const opened = await exec(
    admin,
    ACCOUNTS.map((account) => ['SET', account, String(BALANCE)]),
  );
  return opened.startsWith('[');
});

await t.test('50 clients on 10 accounts all commit, and the sum never changes', async (t) => {
  const bank = await startBank(t);
  const startMs = performance.now();
  await bank.commitMore(CLIENTS * TRANSFERS_PER_CLIENT);
  await bank.stop();
  const perSecond = (1000 * bank.total()) / (performance.now() - startMs);
  const worstShare = Math.min(...bank.commits) / (bank.total() / CLIENTS);
  t.comment(
    `${perSecond.toFixed(0)} transfers/s, worst share ${worstShare.toFixed(2)}, ${bank.sums.length} audits`,
  );
  t.strictSame(bank.errors.slice(0, 5), []);
  t.strictSame([...new Set(bank.sums)], [TOTAL]);
  t.ok(worstShare >= 0.25, `each client commits a quarter of the mean: ${bank.commits}`);
});

for (const stream of [
  ['SET', 'hot', '1'],
  ['INCR', 'hot'],
])
  await t.test(`transactions commit beside a stream of ${stream[0]}s on one of their keys`, async (t) => {
    const writers = await Promise.all(Array.from({ length: 6 }, (_, i) => connect(t, i)));
    let isRunning = true;
    const writing = writers.map(async (writer) => {
      while (isRunning) await writer.command(...stream);
    });
    const cold = `cold:${stream[0]}`;
    const replies: string[] = [];
    const startMs = performance.now();
    for (let i = 0; i < 10; i++)
      replies.push(
        await exec(admin, [
          ['INCR', 'hot'],
          ['INCR', cold],
        ]),
      );
    t.comment(`${((performance.now() - startMs) / replies.length).toFixed(0)} ms each`);
    isRunning = false;
    await Promise.all(writing);
    const failures = replies.filter((reply) => !/^\[:\d+, :\d+\]$/.test(reply));
    t.strictSame(failures, []);
  });

await t.test('a transaction of 1,000 keys and 8 MiB commits', async (t) => {
  const value = Buffer.alloc(Math.ceil((8 * 1024 * 1024) / 1000), 'v');
  const keys = Array.from({ length: 1000 }, (_, i) => `large:${i}`);
  const writes = keys.map((key) => ['SET', key, value]);
  const startMs = performance.now();
  const reply = await execInTime(admin, writes);
  t.comment(`${(performance.now() - startMs).toFixed(0)} ms`);
  t.equal(reply, `[${keys.map(() => '+OK').join(', ')}]`);
  const lengths = await execInTime(
    await connect(t, 2),
    keys.map((key) => ['STRLEN', key]),
  );
  t.equal(lengths, `[${keys.map(() => `:${value.length}`).join(', ')}]`);
});

await t.test('killing a coordinator under load leaves the sum intact and the keys usable', async (t) => {
  const bank = await startBank(t);
  await bank.commitMore(CLIENTS);
  await cluster.kill(cluster.nodes[0]!.name);
  const killedMs = performance.now();
  await until('all accounts are readable', async () => typeof (await AUDITS[0]!(admin)) === 'number');
  t.comment(`all accounts were readable ${(performance.now() - killedMs).toFixed(0)} ms after the kill`);
  await bank.commitMore(CLIENTS);
  await bank.stop();
  t.comment(
    `${bank.errors.length} errors: ${[...new Set(bank.errors)].slice(0, 3).join(' | ').slice(0, 400)}`,
  );
  t.strictSame([...new Set(bank.sums)], [TOTAL]);
  await cluster.restart(cluster.nodes[0]!.name);
  await cluster.agree();
  const restarted = await connect(t, 0);
  for (const audit of AUDITS) {
    const sum = await until('the restarted node reads the accounts', async () => {
      const result = await audit(restarted);
      return typeof result === 'number' && result;
    });
    t.equal(sum, TOTAL);
  }
});
