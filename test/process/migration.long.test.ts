/**
 * `kvcli import --follow` and `kvcli export --follow` move a running application from Redis to a cluster and back. The connections
 * to Redis break in each direction, a node dies during the export, and nothing is lost.
 */
import { Queue } from 'bullmq';
import { Redis } from 'ioredis';
import t, { type Test } from 'tap';
import type { Event } from '../../cli/transfer/migration/follow/status.ts';
import { splitAddress } from '../../src/ports/network.ts';
import { type Dump, differingKeys, dump, send, startSource, wordsOf } from '../cli/migration/rig.ts';
import { testWith } from '../clients/tools.ts';
import { FaultProxy } from '../support/fault-proxy.ts';
import { RealCluster } from '../support/real-cluster.ts';
import {
  Application,
  GROUP,
  JOB_KINDS,
  Oracle,
  QUEUE,
  SESSION_DATABASE,
  STREAM,
  startWorker,
} from './migrating-application.ts';
import { type Program, startProgram, until } from './program.ts';

/** As in a managed service. */
const MANAGED = ['CONFIG', 'PSYNC', 'SYNC'].flatMap((command) => ['--rename-command', command, '']);
/** Redis refuses and logs any write of this user. */
const READER = 'reader on >secret ~* +@all -@write -@scripting +function|list'.split(' ');
/** Far below the hour by which a stale TTL would differ. */
const TTL_TOLERANCE_MS = 300_000;

/** kvcli with `--follow`, which reaches Redis through a proxy. */
class Move {
  readonly program: Program;
  readonly #proxy: FaultProxy;

  private constructor(program: Program, proxy: FaultProxy) {
    this.program = program;
    this.#proxy = proxy;
  }

  static async start(t: Test, verb: 'import' | 'export', node: string, redis: string): Promise<Move> {
    const proxy = new FaultProxy(
      () => 0,
      () => 'kvcli',
    );
    t.teardown(() => proxy.close());
    const login = verb === 'import' ? 'reader:secret@' : '';
    const url = `redis://${login}${await proxy.expose('redis', splitAddress(redis).port)}`;
    const args = ['-h', node, '--timeout', '10s', '--json', verb, url, '--follow'];
    const move = new Move(startProgram(t, 'kvcli', args), proxy);
    await move.#announces(['ready'], 0);
    return move;
  }

  /** The application keeps writing while the traffic is discarded, so kvcli misses changes. */
  breakConnections(application: Application): Promise<void> {
    return this.recoversFrom(async () => {
      const reset = this.#proxy.drop(() => true);
      await application.progress().finally(reset);
    });
  }

  /** Requires that kvcli notices the fault, and becomes ready again. */
  async recoversFrom(fault: () => Promise<void>): Promise<void> {
    const offset = this.program.stderr.length;
    await fault();
    await this.#announces(['disconnected', 'gap', 'ready'], offset);
  }

  async finish(t: Test): Promise<void> {
    await this.program.feed('finish\n');
    const { code } = await this.program.ended();
    if (code !== 0) throw new Error(this.program.tail());
    const { failures, comparisons, pauseMs } = JSON.parse(this.program.stdout.toString());
    t.strictSame(failures, [], 'kvcli reports that the sides agree');
    t.comment(`${comparisons} comparisons, and a pause of ${pauseMs} ms`);
  }

  /** Waits for these events, in this order, after `offset` in standard error. */
  #announces(events: readonly Event[], offset: number): Promise<void> {
    const pattern = events.map((event) => `"event":"${event}"`).join('.*');
    return this.program.says(new RegExp(`^.{${offset}}.*${pattern}`, 's'));
  }
}

async function startApplication(t: Test, address: string, oracle: Oracle): Promise<Application> {
  const application = await Application.start(address, oracle);
  t.teardown(() => application.close());
  await application.progress();
  return application;
}

function connectTo(t: Test, address: string, db = 0): Redis {
  const client = new Redis({ ...splitAddress(address), db });
  t.teardown(() => client.disconnect());
  return client;
}

/** Stops the application, finishes the move, and checks both sides. */
async function cutOver(
  t: Test,
  move: Move,
  application: Application,
  oracle: Oracle,
  { source, target }: { source: string; target: string },
): Promise<void> {
  await application.closeWithBacklog();
  const before = await dump(source);
  await move.finish(t);
  // BullMQ's locks and its marker for the stalled check expire within a minute, perhaps between two dumps.
  const lasts = (key: string) => (before.expiries.get(key) ?? Number.POSITIVE_INFINITY) > Date.now();
  t.strictSame(
    differingKeys(before, await dump(source)).filter(lasts),
    [],
    'the cut-over leaves the source as it was',
  );
  const [original, copy] = [await withPortableStreams(t, source, before), await dump(target)];
  t.strictSame(
    differingKeys(original, await withPortableStreams(t, target, copy)).filter(lasts),
    [],
    'the target has the same keys and values',
  );
  await checkSessions(t, target, oracle);
  await checkStream(t, target, oracle);
}

/** The fields of XINFO STREAM vary with the server's release, and an export cannot set the time when a consumer was seen. */
async function withPortableStreams(t: Test, address: string, { contents, expiries }: Dump): Promise<Dump> {
  const [client, portable] = [connectTo(t, address), new Map(contents)];
  for (const key of [STREAM, `bull:${QUEUE}:events`]) {
    const state = [await client.xrange(key, '-', '+'), await client.xinfo('GROUPS', key)];
    portable.set(`0/${key}`, JSON.stringify(state));
  }
  return { contents: portable, expiries };
}

async function checkSessions(t: Test, address: string, { logins }: Oracle): Promise<void> {
  const client = connectTo(t, address, SESSION_DATABASE);
  const found = await Promise.all(
    logins.map(async ({ id, endsAtMs }) => {
      const [text, ttlMs] = await Promise.all([client.get(`sess:${id}`), client.pttl(`sess:${id}`)]);
      if (text === null) return 'absent';
      const { user, visits } = JSON.parse(text);
      return { user, visits, hasItsTtl: Math.abs(Date.now() + ttlMs - endsAtMs) < TTL_TOLERANCE_MS };
    }),
  );
  const expected = logins.map(({ isLive, visits }, user) =>
    isLive ? { user, visits, hasItsTtl: true } : 'absent',
  );
  t.strictSame(found, expected, 'live sessions have their last content and TTL, and ended ones are absent');
}

async function checkStream(t: Test, address: string, { entries, owners }: Oracle): Promise<void> {
  const client = connectTo(t, address);
  const expected = entries.map((id, step) => [id, ['order', `${step}`]]);
  t.strictSame(await client.xrange(STREAM, '-', '+'), expected, 'the stream has every entry');
  const pending = (await client.xpending(STREAM, GROUP, '-', '+', entries.length)) as string[][];
  t.strictSame(
    pending.map(([id, owner]) => [id, owner]),
    [...owners],
    'pending entries have kept their owners',
  );
}

/** Runs the remaining jobs, and compares the history of all jobs with the oracle. */
async function checkJobs(t: Test, address: string, oracle: Oracle): Promise<void> {
  const queue = new Queue<number, number>(QUEUE, { connection: splitAddress(address) });
  t.teardown(() => queue.close());
  const numbersOf = (jobs: readonly { data: number }[]) => jobs.map(({ data }) => data).sort((a, b) => a - b);
  const expected = (isWanted: (kind: keyof typeof JOB_KINDS) => boolean) =>
    oracle.jobs.flatMap((kind, job) => (isWanted(kind) ? [job] : []));

  const scheduled = (await queue.getDelayed()).filter(({ name }) => name === 'scheduled');
  t.strictSame(
    numbersOf(scheduled),
    expected((kind) => kind === 'scheduled'),
    'scheduled jobs are still delayed',
  );
  await Promise.all(scheduled.map((job) => job.promote()));
  const worker = startWorker(address, oracle);
  const isDrained = async () => (await queue.getJobCountByTypes('waiting', 'delayed', 'active')) === 0;
  await until('the queue is empty', isDrained).finally(() => worker.close());

  const runs = oracle.jobs.map((kind) => JOB_KINDS[kind].runs);
  t.strictSame(oracle.runs, runs, 'every acknowledged job ran once, plus its planned retry');
  for (const end of ['completed', 'failed'] as const)
    t.strictSame(
      numbersOf(await queue.getJobs(end)),
      expected((kind) => JOB_KINDS[kind].end === end),
      `the ${end} jobs are listed, each once`,
    );
}

await testWith(t, ['redis-server'], 'an application moves from Redis to Quoral and back', async (t) => {
  const [oldRedis, newRedis, cluster] = await Promise.all([
    startSource(t, ...MANAGED),
    startSource(t, ...MANAGED),
    RealCluster.start(t, 3),
  ]);
  const [doomed, survivor] = [cluster.node('n1'), cluster.node('n2')];
  const oracle = new Oracle();

  await t.test('import', async (t) => {
    await send(oldRedis, [['ACL', 'SETUSER', ...READER]]);
    const application = await startApplication(t, oldRedis, oracle);
    const move = await Move.start(t, 'import', doomed.address, oldRedis);
    await move.breakConnections(application);
    await cutOver(t, move, application, oracle, { source: oldRedis, target: survivor.address });
    const [refusals] = await send(oldRedis, [['ACL', 'LOG']]);
    t.strictSame(wordsOf(refusals), [], 'kvcli never tried to write to the source');
  });
  if (!t.passing()) return;

  await t.test('export', async (t) => {
    const earlierSessions = oracle.logins.map(({ id }) => `sess:${id}`);
    let application = await startApplication(t, survivor.address, oracle);
    // The application is done with these keys. WATCH notices even a write of the same value.
    const witness = connectTo(t, survivor.address, SESSION_DATABASE);
    await witness.watch(earlierSessions);
    const move = await Move.start(t, 'export', doomed.address, newRedis);
    await move.breakConnections(application);
    t.not(
      await witness.multi().exists(earlierSessions).exec(),
      null,
      'kvcli has not written what it copied and compared',
    );
    await move.recoversFrom(async () => {
      // A request that the kill interrupts has an unknown outcome, and BullMQ may then rightly run a job twice.
      await application.close();
      // kvcli would otherwise have connected again before the application's next write.
      move.program.kill('SIGSTOP');
      await cluster.kill(doomed.name);
      await cluster.agree();
      application = await startApplication(t, survivor.address, oracle);
      move.program.kill('SIGCONT');
    });
    await cutOver(t, move, application, oracle, { source: survivor.address, target: newRedis });
  });
  if (!t.passing()) return;

  await t.test('back on Redis', async (t) => {
    await (await startApplication(t, newRedis, oracle)).close();
    await checkJobs(t, newRedis, oracle);
    await checkSessions(t, newRedis, oracle);
    await checkStream(t, newRedis, oracle);
    t.strictSame(oracle.errors, [], 'the application saw no error');
    t.comment(`${oracle.steps} jobs, logins and entries`);
  });
});
