/**
 * A simulated client that speaks the Redis protocol: one connection, on which everything is a pipeline. An error reply says in
 * words whether the command may have happened; a connection that ends, or is too slow, leaves all that it owes unknown.
 */
import { defaultTimeoutMs } from '../../src/base/limits.ts';
import type { SeededRandom } from '../../src/base/seeded-random.ts';
import { NO_VERSION } from '../../src/version/version.ts';
import type { Reply } from '../clients/resp-reply.ts';
import type { Cluster } from '../support/cluster.ts';
import { type Answer, type AskOptions, LOST, REFUSED, type SetOptions } from '../support/frame-client.ts';
import { RespClient } from '../support/resp-client.ts';
import { GRACE_MS, isNodesFault, type Port, SCAN_TRIES, withPatience } from './port.ts';
import type { Failure } from './transactions/port.ts';

/** DEL looks first and deletes then, and what is pipelined on one key waits for each other. */
const patienceMsAt = (roundTripMs: number): number => 2 * defaultTimeoutMs(roundTripMs) + GRACE_MS;
const MAY_HAVE_HAPPENED = 'it may have happened';

export class RedisPort implements Port {
  where: string;
  #waitsForSlowReplies = false;
  #patienceMs = patienceMsAt(0);
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  readonly #host: string;
  #client: Promise<RespClient | undefined> | undefined;

  constructor(cluster: Cluster, random: SeededRandom, host: string, node: string) {
    this.#cluster = cluster;
    this.#random = random;
    this.#host = host;
    this.where = node;
  }

  /**
   * From now on a command waits for the timeout that nodes have at this round trip, and as long as its reply grows. In tiny pieces, a
   * streamed reply takes several round trips per element.
   */
  waitForSlowReplies(roundTripMs: number): void {
    this.#waitsForSlowReplies = true;
    this.#patienceMs = patienceMsAt(roundTripMs);
  }

  get(key: string, { quorum = 0 }: AskOptions): Promise<Answer> {
    const words = quorum === 0 ? ['GET', key] : ['QUORAL', 'GET', key, 'R', String(quorum)];
    return this.#ask(words, valueAnswer);
  }

  getMany(keys: readonly string[]): Promise<Answer>[] {
    const all = this.#ask(['MGET', ...keys], (reply) => ({
      kind: 'result',
      body: { replies: itemsOf(reply) },
    }));
    return keys.map(async (_, i) => {
      const answer = await all;
      return answer.kind === 'result' ? valueAnswer((answer.body.replies as Reply[])[i]!) : answer;
    });
  }

  exists(key: string): Promise<Answer> {
    return this.#ask(['EXISTS', key], (reply) => {
      const isThere = numberOf(reply) === 1;
      return isThere ? { kind: 'value', value: '', version: NO_VERSION, expiryMs: 0 } : { kind: 'absent' };
    });
  }

  set(key: string, value: string, { quorum = 0, ttlMs = 0 }: SetOptions): Promise<Answer> {
    const expiry = ttlMs === 0 ? [] : ['PX', String(ttlMs)];
    const words = ['SET', key, value, ...expiry];
    return this.#ask(quorum === 0 ? words : ['QUORAL', ...words, 'W', String(quorum)], (reply) => {
      if (reply.kind !== 'simple' || reply.text !== 'OK') throw new Error(`SET was answered ${reply.kind}`);
      return { kind: 'done', version: NO_VERSION, existed: false };
    });
  }

  delete(key: string): Promise<Answer> {
    return this.#ask(['DEL', key], (reply) => {
      return { kind: 'done', version: NO_VERSION, existed: numberOf(reply) === 1 };
    });
  }

  async scan(prefix: string, pageSize: number): Promise<string[] | undefined> {
    const keys: string[] = [];
    let cursor = '0';
    for (let tries = 0; tries < SCAN_TRIES;) {
      const words = ['SCAN', cursor, 'MATCH', `${prefix}*`, 'COUNT', String(pageSize)];
      const page = await this.#ask(words, (reply) => ({ kind: 'result', body: { replies: itemsOf(reply) } }));
      if (page.kind !== 'result') {
        tries++;
        continue;
      }
      const [next, found] = page.body.replies as [Reply, Reply];
      keys.push(...itemsOf(found).map(textOf));
      cursor = textOf(next);
      if (cursor === '0') return keys;
    }
    return undefined;
  }

  /** Sends any command. @returns its reply, unless that is an error or does not come. */
  async command(words: readonly string[]): Promise<Reply | Failure> {
    let received: Reply | undefined;
    const answer = await this.#ask(words, (reply) => {
      received = reply;
      return { kind: 'absent' };
    });
    return answer.kind === 'error' ? answer : received!;
  }

  /** Runs commands in a transaction. @returns the result of EXEC. */
  async multi(commands: readonly (readonly string[])[]): Promise<Reply | Failure> {
    // If MULTI were refused, pipelined commands would run one by one.
    const begun = await this.command(['MULTI']);
    if ('code' in begun) return { ...begun, definite: true };
    for (const words of commands) void this.command(words);
    return this.command(['EXEC']);
  }

  async close(): Promise<void> {
    this.#drop();
  }

  async #ask(words: readonly string[], read: (reply: Reply) => Answer): Promise<Answer> {
    this.#client ??= this.#connect();
    const client = this.#client;
    const { clock } = this.#cluster;
    let connection: RespClient | undefined;
    let seenBytes = 0;
    const hasProgressed = () => {
      const before = seenBytes;
      seenBytes = connection?.partialBytes ?? 0;
      return this.#waitsForSlowReplies && seenBytes > before;
    };
    const asked = client.then(async (open) => {
      if (open === undefined) return REFUSED;
      connection = open;
      const reply = await open.ask(...words);
      if (reply === undefined) return LOST;
      return reply.kind === 'error' ? errorAnswer(reply.text) : read(reply);
    });
    const answer = await withPatience(clock, this.#patienceMs, asked, hasProgressed);
    if (answer.kind === 'error' && isNodesFault(answer.code) && this.#client === client) this.#moveOn();
    return answer;
  }

  #connect(): Promise<RespClient | undefined> {
    return RespClient.open(this.#cluster, this.where, this.#host).catch(() => undefined);
  }

  /** The next command asks another node. Replies that this one still owes never come. */
  #moveOn(): void {
    this.#drop();
    const { names } = this.#cluster;
    this.where = names[this.#random.below(names.length)]!;
  }

  #drop(): void {
    void this.#client?.then((client) => client?.close());
    this.#client = undefined;
  }
}

export function errorAnswer(text: string): Failure {
  const code = text.slice(0, text.indexOf(' '));
  return { kind: 'error', code, message: text, definite: !text.includes(MAY_HAVE_HAPPENED) };
}

function valueAnswer(reply: Reply): Answer {
  if (reply.kind === 'null') return { kind: 'absent' };
  return { kind: 'value', value: textOf(reply), version: NO_VERSION, expiryMs: 0 };
}

export function textOf(reply: Reply): string {
  if (reply.kind !== 'bulk') throw new Error(`a ${reply.kind} in the place of a string`);
  return reply.bytes.toString();
}

export function numberOf(reply: Reply): number {
  if (reply.kind !== 'integer') throw new Error(`a ${reply.kind} in the place of a number`);
  return Number(reply.text);
}

export function itemsOf(reply: Reply): readonly Reply[] {
  if (reply.kind !== 'array') throw new Error(`a ${reply.kind} in the place of a list`);
  return reply.items;
}
