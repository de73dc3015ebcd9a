/**
 * Clients that use a store as programs do: few hot keys and many cold ones, pipelined batches, scans, time-outs and
 * retries, quorums of their own. What they saw is kept in a {@link History}; writes whose outcome is unknown as open ones.
 */

import { SeededRandom } from '../../src/base/seeded-random.ts';
import { majority } from '../../src/membership/config/cluster-config.ts';
import { NO_VERSION, packTime } from '../../src/version/version.ts';
import { parseClock, requestIdField } from '../../src/wire/request-id.ts';
import { RequestIssuer, stampAbove } from '../../src/wire/request-issuer.ts';
import { markOf } from '../support/appends.ts';
import type { Cluster } from '../support/cluster.ts';
import { type Answer, type AskOptions, brief, type SetOptions } from '../support/frame-client.ts';
import type { Operation } from '../support/linearizability.ts';
import type { History } from './history.ts';
import type { Keys } from './keys.ts';
import type { SimulationOptions } from './options.ts';
import { FramePort, LibraryPort, type Port, type RetriedOperations } from './port.ts';
import { RedisPort } from './redis-port.ts';
import type { Transcript } from './transcript.ts';
import { named, type Values, valueNamed } from './values.ts';
import { pickWeighted } from './weighted.ts';

export interface WorkloadContext {
  readonly options: SimulationOptions;
  readonly cluster: Cluster;
  readonly keys: Keys;
  readonly history: History;
  readonly transcript: Transcript;
  /** When clients stop, in virtual milliseconds. */
  readonly endMs: number;
}

const KINDS = [
  { kind: 'get', weight: 36 },
  { kind: 'set', weight: 22 },
  { kind: 'delete', weight: 7 },
  { kind: 'exists', weight: 4 },
  { kind: 'get many', weight: 5 },
  { kind: 'set many', weight: 3 },
  { kind: 'set until done', weight: 5 },
  { kind: 'scan', weight: 2 },
  { kind: 'get from some', weight: 6 },
  { kind: 'set at some', weight: 5 },
  { kind: 'pipeline', weight: 3 },
  { kind: 'brief', weight: 6 },
  { kind: 'large', weight: 1 },
] as const;
type Kind = (typeof KINDS)[number]['kind'];

/** Most requests that a client has in flight at once. */
export const BATCH_MAX = 8;
const TRIES_MAX = 5;
/** How long an append is retried. */
const CALL_MS_MAX = 4500;
const TTL_MS_MAX = 4000;
const APPEND_EVERY_MS_MAX = 400;

type Effect = Pick<Operation, 'kind' | 'value' | 'before' | 'length'>;

export type Protocol = 'frames' | 'library' | 'redis';

/** One client: one thing after the other, batches apart. */
export class Client {
  readonly name: string;
  readonly #context: WorkloadContext;
  readonly #random: SeededRandom;
  readonly #values: Values;
  #port!: Port;
  #issuer: RequestIssuer | undefined;
  /** The hybrid clock in the latest refusal of a request id. */
  #nodeTime = 0;
  #deletes = 0;

  constructor(number: number, context: WorkloadContext, values: Values) {
    this.name = `c${number}`;
    this.#context = context;
    this.#values = values;
    this.#random = new SeededRandom(context.options.seed * 1000 + number);
  }

  /** Chooses how it reaches the cluster; needs time to pass. */
  async open(protocol: Protocol): Promise<void> {
    const { cluster } = this.#context;
    if (protocol === 'library') this.#port = await LibraryPort.open(cluster, this.#random, this.name);
    else {
      const node = this.#pick(cluster.names);
      this.#port =
        protocol === 'redis'
          ? new RedisPort(cluster, this.#random, this.name, node)
          : new FramePort(cluster, this.#random, node);
    }
  }

  async run(): Promise<void> {
    while (this.#now < this.#context.endMs) {
      await this.#step();
      await this.#pause(this.#random.next() * this.#context.options.thinkMs);
    }
    await this.close();
  }

  /** Grows one key faster than the other clients reset it, so that it is a paged string most of the time. Needs the native protocol. */
  async runAppends(): Promise<void> {
    const key = this.#context.keys.growing[0]!;
    while (this.#now < this.#context.endMs) {
      await (this.#random.below(3) === 0 ? this.get(key) : this.#append(key));
      await this.#pause(this.#random.next() * APPEND_EVERY_MS_MAX);
    }
    await this.close();
  }

  close(): Promise<void> {
    return this.#port.close();
  }

  /** Writes a key until it is done, each time with a value of its own, so that a read says which try it saw. */
  async setUntilDone(key: string, tries = TRIES_MAX): Promise<boolean> {
    for (let i = 0; i < tries; i++) {
      const answer = await this.set(key, this.#values.next());
      if (answer.kind === 'done') return true;
      await this.#pause(20 + this.#random.below(300));
    }
    return false;
  }

  async #step(): Promise<unknown> {
    const { growing } = this.#context.keys;
    if (growing.length === 0 || this.#random.below(4) > 0)
      return this.#perform(pickWeighted(KINDS, this.#random).kind);
    const key = this.#pick(growing);
    const choice = this.#random.below(10);
    if (choice === 0) return this.delete(key);
    if (choice === 1) return this.#setFor(key, this.#lifeOf(key));
    if (choice < 5) return this.get(key);
    const { retried } = this.#port;
    if (retried === undefined) return this.#port.append === undefined ? this.get(key) : this.#append(key);
    if (choice < 7) return this.#getAndDelete(retried, key);
    return choice < 8 ? this.#setIfAbsent(retried, key) : this.#appendRetried(retried, key);
  }

  #appendRetried(port: RetriedOperations, key: string): Promise<void> {
    const value = markOf(this.#values.next());
    const asked = port.append(key, value, { budgetMs: this.#budget() });
    return this.#record('append', key, asked, { kind: 'append', value }, (answer) =>
      answer.kind === 'result' ? [{ kind: 'append', value, length: answer.body.length as number }] : [],
    );
  }

  /** Changes nothing if the key is absent, which a late attempt must respect. */
  #getAndDelete(port: RetriedOperations, key: string): Promise<void> {
    const deletion = { kind: 'write', value: '' } as const;
    const asked = port.getAndDelete(key, { budgetMs: this.#budget() });
    return this.#record('get and delete', key, asked, deletion, (answer) =>
      answer.kind === 'value'
        ? [{ kind: 'read', value: answer.value }, deletion]
        : [{ kind: 'read', value: '' }],
    );
  }

  /** Needs a client that uses the library. */
  setIfAbsent(key: string): Promise<void> {
    return this.#setIfAbsent(this.#port.retried!, key);
  }

  /** Changes nothing if the key is present. Otherwise it is an append to an absent key. */
  #setIfAbsent(port: RetriedOperations, key: string): Promise<void> {
    const value = markOf(this.#values.next());
    const asked = port.setIfAbsent(key, value, { budgetMs: this.#budget() });
    return this.#record('set if absent', key, asked, { kind: 'append', value }, (answer) =>
      answer.kind === 'result' && answer.body.done === true ? [{ kind: 'append', value, before: '' }] : [],
    );
  }

  /** Adds an operation to the history: `possible` if its outcome is unknown, else what `effectsOf` makes of its answer. */
  async #record(
    what: string,
    key: string,
    asked: Promise<Answer>,
    possible: Effect,
    effectsOf: (answer: Answer) => readonly Effect[],
  ): Promise<void> {
    const { history } = this.#context;
    const calledAt = this.#now;
    const by = this.#by;
    const answer = await asked;
    this.#tell(what, by, `${what} ${key} ${possible.value}`.trim(), answer, calledAt);
    if (answer.kind !== 'error')
      for (const effect of effectsOf(answer))
        history.add(key, { ...effect, calledAt, returnedAt: this.#now, by });
    else if (!answer.definite) history.add(key, { ...possible, calledAt, returnedAt: Infinity, by });
  }

  async #append(key: string): Promise<Answer> {
    const calledAt = this.#now;
    const by = this.#by;
    const mark = markOf(this.#values.next());
    const answer =
      this.#random.below(2) === 0
        ? await this.#port.append!(key, mark, { budgetMs: this.#budget() })
        : await this.#appendOnce(key, mark);
    this.#tell('append', by, `append ${mark} to ${key}`, answer, calledAt);
    if (answer.kind === 'error' && answer.definite) return answer;
    const append = { kind: 'append', value: mark, calledAt, by } as const;
    const before = answer.kind === 'value' ? answer.value : '';
    const isOpen = answer.kind === 'error';
    this.#context.history.add(
      key,
      isOpen ? { ...append, returnedAt: Infinity } : { ...append, before, returnedAt: this.#now },
    );
    return answer;
  }

  /** Sends it again, under one id, until its outcome is known: it must not take place twice. */
  async #appendOnce(key: string, mark: string): Promise<Answer> {
    const { clock } = this.#context.cluster;
    this.#issuer ??= new RequestIssuer(clock, this.#random);
    const stamp = stampAbove({ physical: packTime(clock.wallMs()), logical: this.#nodeTime });
    const open = this.#issuer.open(Buffer.from(key), stamp);
    const calledAt = this.#now;
    let isInDoubt = false;
    for (let tries = 1; ; tries++) {
      const request = requestIdField(this.#issuer.attempt(open, isInDoubt));
      const answer = await this.#port.append!(key, mark, { budgetMs: this.#budget(), request });
      const isFailed = answer.kind === 'error';
      if (isFailed && !answer.definite) isInDoubt = true;
      if (isFailed && isInDoubt && tries < TRIES_MAX && this.#now - calledAt <= CALL_MS_MAX) {
        await this.#pause(this.#random.below(200));
        continue;
      }
      this.#issuer.close(open);
      if (isFailed) return { ...answer, definite: !isInDoubt };
      if (answer.kind !== 'result') return answer;
      this.#nodeTime = parseClock(answer.body)!.logical;
      return { kind: 'error', code: 'QUORUM_CONTESTED', message: 'the id was refused', definite: !isInDoubt };
    }
  }

  async #perform(kind: Kind): Promise<unknown> {
    const { options, keys } = this.#context;
    const key = this.#anyKey();
    switch (kind) {
      case 'get':
        return this.get(this.#random.below(8) === 0 ? this.#pick(keys.all) : key);
      case 'set':
        return this.#setFor(key, this.#lifeOf(key));
      case 'delete':
        return this.delete(key);
      case 'exists':
        return this.#exists(this.#pick(keys.cold));
      case 'get many':
        return this.#getMany(this.#batch());
      case 'set many':
        return Promise.all(this.#batch().map((each) => this.set(each, this.#values.next())));
      case 'set until done':
        return this.setUntilDone(key);
      case 'scan':
        return this.#scan();
      case 'get from some':
        return this.get(key, 1 + this.#random.below(options.replicas));
      case 'set at some':
        return this.set(key, this.#values.next(), { quorum: 1 + this.#random.below(options.replicas) });
      case 'pipeline':
        return Promise.all(this.#batch().map((each) => this.#useSomehow(each)));
      case 'brief':
        return keys.brief.length === 0 ? undefined : this.#brief(this.#pick(keys.brief));
      case 'large':
        return keys.large.length === 0 ? undefined : this.#large(this.#pick(keys.large));
    }
  }

  get(key: string, quorum = 0): Promise<Answer> {
    return this.#read(key, quorum, this.#port.get(key, { quorum, budgetMs: this.#budget() }));
  }

  #getMany(keys: readonly string[]): Promise<Answer[]> {
    const answers = this.#port.getMany(keys, { budgetMs: this.#budget() });
    return Promise.all(keys.map((key, i) => this.#read(key, 0, answers[i]!)));
  }

  async #read(key: string, quorum: number, asked: Promise<Answer>): Promise<Answer> {
    const calledAt = this.#now;
    const by = this.#by;
    const answer = named(await asked);
    this.#tell(quorum === 0 ? 'get' : 'get from some', by, `get ${key}${levelOf(quorum)}`, answer, calledAt);
    if (answer.kind !== 'value' && answer.kind !== 'absent') return answer;
    const [value, version] = answer.kind === 'value' ? [answer.value, answer.version] : ['', NO_VERSION];
    const read: Operation = { kind: 'read', value, calledAt, returnedAt: this.#now, by };
    this.#context.history.add(key, read, version, quorum);
    return answer;
  }

  /** @param value the name of a value; see {@link Values}. */
  set(key: string, value: string, options: SetOptions = {}): Promise<Answer> {
    return this.#write(key, value, options, (asked) =>
      this.#port.set(key, valueNamed(value), { ...options, ...asked }),
    );
  }

  delete(key: string): Promise<Answer> {
    // Every other one names its quorum, and so is a plain write.
    const quorum = this.#deletes++ % 2 === 0 ? 0 : majority(this.#context.options.replicas);
    return this.#write(key, '', { quorum }, (asked) => this.#port.delete(key, asked));
  }

  async #write(
    key: string,
    value: string,
    { quorum = 0, ttlMs = 0 }: SetOptions,
    send: (asked: AskOptions) => Promise<Answer>,
  ): Promise<Answer> {
    const calledAt = this.#now;
    const by = this.#by;
    const answer = await send({ quorum, budgetMs: this.#budget() });
    const what =
      value === '' ? `delete ${key}` : `set ${key}=${value}${ttlMs === 0 ? '' : ` for ${ttlMs} ms`}`;
    const kind = value === '' ? 'delete' : quorum === 0 ? 'set' : 'set at some';
    this.#tell(kind, by, what + levelOf(quorum), answer, calledAt);
    if (answer.kind === 'error' && answer.definite) return answer;
    const [returnedAt, version] =
      answer.kind === 'done' ? [this.#now, answer.version] : [Infinity, NO_VERSION];
    const write: Operation = { kind: 'write', value, calledAt, returnedAt, by, mayExpire: ttlMs > 0 };
    this.#context.history.add(key, write, version, quorum);
    return answer;
  }

  async #exists(key: string): Promise<void> {
    const calledAt = this.#now;
    const by = this.#by;
    const answer = await this.#port.exists(key, { budgetMs: this.#budget() });
    this.#tell('exists', by, `exists ${key}`, answer, calledAt);
    if (answer.kind !== 'value' && answer.kind !== 'absent') return;
    const value = answer.kind === 'value' ? 'present' : '';
    this.#context.history.add(key, { kind: 'exists', value, calledAt, returnedAt: this.#now, by });
  }

  async #scan(): Promise<void> {
    const { history, transcript } = this.#context;
    const startedAt = this.#now;
    const by = this.#by;
    const prefix = this.#pick(['', 'still', 'cold']);
    const keys = await this.#port.scan(prefix, 1 + this.#random.below(40));
    transcript.tell(by, `scan ${prefix || 'all'} → ${keys === undefined ? 'failed' : `${keys.length} keys`}`);
    history.count('scan', keys === undefined ? SCAN_FAILED : { kind: 'absent' }, this.#now);
    if (keys !== undefined) history.scans.push({ by, startedAt, endedAt: this.#now, prefix, keys });
  }

  async #brief(key: string): Promise<void> {
    if (this.#random.below(2) === 0) await this.get(key);
    else await this.#setFor(key, 1 + this.#random.below(TTL_MS_MAX));
  }

  async #large(key: string): Promise<void> {
    if (this.#random.below(2) === 0) await this.get(key);
    else await this.set(key, this.#values.next(1 + this.#random.below(this.#context.options.largeBytes)));
  }

  #useSomehow(key: string): Promise<Answer> {
    const choice = this.#random.below(5);
    if (choice === 0) return this.delete(key);
    return choice < 3 ? this.get(key) : this.#setFor(key, this.#lifeOf(key));
  }

  #setFor(key: string, ttlMs: number): Promise<Answer> {
    return this.set(key, this.#values.next(), ttlMs === 0 ? {} : { ttlMs });
  }

  /** How long a value for this key shall live; 0: no TTL. */
  #lifeOf(key: string): number {
    const { keys, options } = this.#context;
    const mayBeBrief = options.hotExpiries && keys.hot.includes(key);
    return mayBeBrief && this.#random.below(3) === 0 ? 1 + this.#random.below(TTL_MS_MAX) : 0;
  }

  #tell(what: string, by: string, text: string, answer: Answer, calledAt: number): void {
    const { history, transcript } = this.#context;
    history.count(what, answer, this.#now);
    transcript.tell(by, `${text} → ${brief(answer)} (${(this.#now - calledAt).toFixed(1)} ms)`);
  }

  /** Mostly a hot one. Still and brief ones have operations of their own. */
  #anyKey(): string {
    const { keys } = this.#context;
    return this.#pick(this.#random.below(3) > 0 ? keys.hot : keys.cold);
  }

  #batch(): string[] {
    return Array.from({ length: 2 + this.#random.below(BATCH_MAX - 1) }, () => this.#anyKey());
  }

  #budget(): number {
    return drawBudget(this.#context.options, this.#random);
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#random.below(items.length)]!;
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#context.cluster.clock.setTimer(ms, resolve));
  }

  get #by(): string {
    return `${this.name}@${this.#port.where}`;
  }

  get #now(): number {
    return this.#context.cluster.clock.monotonicMs();
  }
}

/** A request's timeout: as many short ones as long ones, whatever the bounds. */
export function drawBudget({ budgetMs: [min, max] }: SimulationOptions, random: SeededRandom): number {
  return Math.round(min * (max / min) ** random.next());
}

const SCAN_FAILED: Answer = { kind: 'error', code: 'FAILED', message: '', definite: true };

function levelOf(quorum: number): string {
  return quorum === 0 ? '' : ` at ${quorum}`;
}
