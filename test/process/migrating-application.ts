/** An application with a BullMQ queue, a session store and a consumer group, and a record of what its servers have acknowledged. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { type Job, type JobsOptions, Queue, Worker } from 'bullmq';
import { RedisStore } from 'connect-redis';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { messageOf } from '../../src/base/errors.ts';
import { splitAddress } from '../../src/ports/network.ts';
import { HOST } from './ports.ts';
import { until } from './program.ts';

export const QUEUE = 'jobs';
export const SESSION_DATABASE = 1;
export const STREAM = 'orders';
export const GROUP = 'billing';

const HOUR_MS = 3_600_000;
const STEP_PAUSE_MS = 75;
/** A session is updated this many steps after its login, and may end after as many again. Then it never changes, so a missed change shows. */
const SESSION_STEPS = 2;
/** The entries that the group has not read yet. */
const UNREAD_ENTRIES = 3;

/** `runs` counts the calls of the processor. */
export const JOB_KINDS = {
  plain: { options: {}, runs: 1, end: 'completed' },
  delayed: { options: { delay: 300 }, runs: 1, end: 'completed' },
  // Stays delayed until it is promoted.
  scheduled: { options: { delay: HOUR_MS }, runs: 1, end: 'completed' },
  retried: { options: { attempts: 2, backoff: 200 }, runs: 2, end: 'completed' },
  failing: { options: { attempts: 2 }, runs: 2, end: 'failed' },
  removed: { options: { removeOnComplete: true }, runs: 1, end: 'removed' },
} satisfies Record<string, { options: JobsOptions; runs: number; end: string }>;

type JobKind = keyof typeof JOB_KINDS;
const KIND_NAMES = Object.keys(JOB_KINDS) as JobKind[];
/** The step in progress, and enough for every kind of job and every change of a session or a pending entry. */
const CYCLE_STEPS = KIND_NAMES.length + 1;

interface Login {
  readonly id: string;
  readonly cookie: string;
  visits: number;
  endsAtMs: number;
  isLive: boolean;
}

/** Outlives the application's moves. Each step adds one job, one user and one entry, whose number is their index here. */
export class Oracle {
  steps = 0;
  readonly jobs: JobKind[] = [];
  readonly runs: number[] = [];
  readonly logins: Login[] = [];
  readonly entries: string[] = [];
  /** The consumer of each pending entry, by id. */
  readonly owners = new Map<string, string>();
  readonly errors: string[] = [];
  readonly onError = (error: unknown) => void this.errors.push(messageOf(error));
}

interface SessionRequest extends IncomingMessage {
  sessionID: string;
  session: {
    user?: number;
    visits?: number;
    cookie: { maxAge: number };
    destroy(done: (error?: unknown) => void): void;
  };
}

type Middleware = (
  request: IncomingMessage,
  response: ServerResponse,
  next: (error?: unknown) => void,
) => void;

// express-session has no type declarations.
const require = createRequire(import.meta.url);
const session = require('express-session') as (options: object) => Middleware;

export class Application {
  readonly #oracle: Oracle;
  readonly #queue: Queue<number>;
  readonly #worker: Worker<number, number>;
  readonly #streams: Redis;
  readonly #site: Site;
  readonly #loop: Promise<void>;
  #isStopped = false;
  #closed: Promise<void> | undefined;

  private constructor(address: string, oracle: Oracle, site: Site) {
    const connection = splitAddress(address);
    this.#oracle = oracle;
    this.#site = site;
    this.#queue = new Queue<number>(QUEUE, { connection }).on('error', oracle.onError);
    this.#worker = startWorker(address, oracle);
    this.#streams = new Redis(connection).on('error', oracle.onError);
    this.#loop = this.#run().catch(oracle.onError);
  }

  /** It writes until it is closed. */
  static async start(address: string, oracle: Oracle): Promise<Application> {
    return new Application(address, oracle, await startSite(address, oracle));
  }

  /** Waits for a cycle of further steps. @throws if the application has had an error. */
  async progress(): Promise<void> {
    const oracle = this.#oracle;
    const goal = oracle.steps + CYCLE_STEPS;
    await until('the application makes progress', () => oracle.steps >= goal || oracle.errors.length > 0);
    if (oracle.errors.length > 0) throw new Error(`the application failed: ${oracle.errors.join('; ')}`);
  }

  /** Stops the worker well before the producer, so that jobs of every kind are left waiting. */
  async closeWithBacklog(): Promise<void> {
    await this.#worker.close();
    await this.progress();
    await this.close();
  }

  /** Lets every request and job in progress end, so that no outcome is unknown. */
  close(): Promise<void> {
    this.#isStopped = true;
    this.#closed ??= this.#loop.then(async () => {
      await Promise.all([this.#worker.close(), this.#queue.close()]);
      this.#streams.disconnect();
      this.#site.close();
    });
    return this.#closed;
  }

  async #run(): Promise<void> {
    const oracle = this.#oracle;
    if (oracle.steps === 0) await this.#streams.xgroup('CREATE', STREAM, GROUP, 0, 'MKSTREAM');
    while (!this.#isStopped) {
      const step = oracle.steps;
      await Promise.all([this.#addJob(step), this.#browse(step), this.#consume(step)]);
      oracle.steps += 1;
      await delay(STEP_PAUSE_MS);
    }
  }

  async #addJob(step: number): Promise<void> {
    const kind = KIND_NAMES[step % KIND_NAMES.length]!;
    await this.#queue.add(kind, step, JOB_KINDS[kind].options);
    this.#oracle.jobs.push(kind);
  }

  async #browse(step: number): Promise<void> {
    const { logins } = this.#oracle;
    logins.push({ ...(await this.#site.get(`/login/${step}`)), visits: 1, isLive: true });
    const [returning, leaving] = [logins[step - SESSION_STEPS], logins[step - 2 * SESSION_STEPS]];
    if (returning !== undefined) {
      const { id, endsAtMs } = await this.#site.get('/visit', returning.cookie);
      if (id !== returning.id) throw new Error(`user ${step - SESSION_STEPS} has lost the session`);
      returning.visits += 1;
      returning.endsAtMs = endsAtMs;
    }
    if (leaving !== undefined && step % 3 === 0) {
      await this.#site.get('/logout', leaving.cookie);
      leaving.isLive = false;
    }
  }

  /** Leaves every second entry pending, and hands half of those to another consumer. */
  async #consume(step: number): Promise<void> {
    const [{ entries, owners }, streams, consumer] = [this.#oracle, this.#streams, `consumer-${step % 3}`];
    entries.push((await streams.xadd(STREAM, '*', 'order', step))!);
    const id = entries[step - UNREAD_ENTRIES];
    if (id === undefined) return;
    const reply = await streams.xreadgroup('GROUP', GROUP, consumer, 'COUNT', 1, 'STREAMS', STREAM, '>');
    const read = (reply as [string, [id: string][]][] | null)?.[0]?.[1][0]?.[0];
    if (read !== id) throw new Error(`the group delivered ${read} instead of ${id}`);
    if (step % 2 === 0) await streams.xack(STREAM, GROUP, id);
    else if (step % 4 === 1) owners.set(id, consumer);
    else {
      await streams.xclaim(STREAM, GROUP, 'rescuer', 0, id);
      owners.set(id, 'rescuer');
    }
  }
}

/** A job's result is its number. The stored count of attempts decides whether a retried job fails. */
export function startWorker(address: string, oracle: Oracle): Worker<number, number> {
  const run = async ({ name, data, attemptsMade }: Job<number>) => {
    oracle.runs[data] = (oracle.runs[data] ?? 0) + 1;
    if (name === 'failing' || (name === 'retried' && attemptsMade === 0)) throw new Error('as planned');
    return data;
  };
  const options = { connection: splitAddress(address), concurrency: 4 };
  return new Worker<number, number>(QUEUE, run, options).on('error', oracle.onError);
}

interface Site {
  /** Resolves once the session has been stored. */
  get(path: string, cookie?: string): Promise<Pick<Login, 'id' | 'cookie' | 'endsAtMs'>>;
  close(): void;
}

async function startSite(address: string, oracle: Oracle): Promise<Site> {
  const client = createClient({ url: `redis://${address}/${SESSION_DATABASE}` }).on('error', oracle.onError);
  await client.connect();
  const store = new RedisStore({ client });
  const middleware = session({ secret: 'for a test', resave: false, saveUninitialized: false, store });
  const server = createServer((request, response) =>
    middleware(request, response, (error) => {
      if (error === undefined) return serve(request as SessionRequest, response, oracle);
      oracle.onError(error);
      response.end();
    }),
  );
  await once(server.listen(0, HOST), 'listening');
  const origin = `http://${HOST}:${(server.address() as AddressInfo).port}`;
  return {
    async get(path, cookie = '') {
      const response = await fetch(origin + path, { headers: { cookie } });
      const body = (await response.json()) as Pick<Login, 'id' | 'endsAtMs'>;
      return { ...body, cookie: response.headers.get('set-cookie')?.split(';')[0] ?? cookie };
    },
    close() {
      server.close().closeAllConnections();
      client.destroy();
    },
  };
}

function serve({ url, session, sessionID }: SessionRequest, response: ServerResponse, oracle: Oracle): void {
  const [, action, user] = url!.split('/');
  if (action === 'logout') {
    session.destroy((error) => {
      if (error) oracle.onError(error);
      response.end('{}');
    });
    return;
  }
  if (action === 'login') session.user = Number(user);
  session.visits = (session.visits ?? 0) + 1;
  // Each visit extends the session, so a stale TTL is off by an hour.
  session.cookie.maxAge = session.visits * HOUR_MS;
  response.end(JSON.stringify({ id: sessionID, endsAtMs: Date.now() + session.cookie.maxAge }));
}
