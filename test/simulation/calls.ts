/**
 * Library clients that make several calls on one key without awaiting them. Nothing else writes that key, so the order of the calls
 * determines every result (`cli/docs/guarantees.md`).
 */
import { requireKvError } from '../../src/base/errors.ts';
import type { SeededRandom } from '../../src/base/seeded-random.ts';
import type { KvClient } from '../../src/client/kv-client.ts';
import { pause } from '../../src/ports/pause.ts';
import { randomStream } from '../support/random-stream.ts';
import { pick } from './fault.ts';
import { openLibrary } from './port.ts';
import type { WorkloadContext } from './workload.ts';

const DATABASE = 4;
const CALLERS = 2;
const CALLS_MAX = 10;
const THINK_MS = 200;
const GAPS_MS = [0, 0, 0, 1, 10, 60];
const KINDS = ['append', 'append', 'append', 'append', 'script', 'update', 'set', 'delete', 'get'] as const;
/** A few of these make a value too long for the receipt of a read. */
const PADDING = '.'.repeat(400);
const APPEND = `return redis.call('APPEND', KEYS[1], ARGV[1])`;

interface Call {
  readonly kind: (typeof KINDS)[number];
  /** What it writes or appends. */
  readonly mark: string;
  readonly outcome: 'ok' | 'failed' | 'unknown';
  /** The value that a `get` has returned. */
  readonly value?: string;
}

export class Calls {
  static readonly CLIENTS = CALLERS * 2;
  readonly problems: string[] = [];
  readonly #context: WorkloadContext;
  readonly #random: SeededRandom;

  constructor(context: WorkloadContext) {
    this.#context = context;
    this.#random = randomStream(context.options.seed, 'calls');
  }

  async run(): Promise<void> {
    await Promise.all(Array.from({ length: CALLERS }, (_, i) => this.#runCaller(`caller${i}`)));
  }

  async #runCaller(host: string): Promise<void> {
    const { cluster, endMs, transcript } = this.#context;
    const client = await openLibrary(cluster, this.#random, host, { db: DATABASE }).catch(requireKvError);
    if (client instanceof Error) return;
    for (let round = 0; cluster.clock.monotonicMs() < endMs; round++) {
      const key = `${host}:${round}`;
      const calls = await this.#playRound(client, host, key);
      const text = calls
        .map(({ kind, mark, outcome, value }) => `${kind} ${value ?? mark} ${outcome}`)
        .join(', ')
        .replaceAll(PADDING, '…');
      transcript.tell(host, `${key}: ${text}`);
      if (!isInOrder(calls)) this.problems.push(`calls: those on ${key} took effect out of order: ${text}`);
      await pause(cluster.clock, this.#random.next() * THINK_MS);
    }
    await client.close();
  }

  async #playRound(client: KvClient, host: string, key: string): Promise<Call[]> {
    const { cluster } = this.#context;
    const random = this.#random;
    const calls: Promise<Call>[] = [];
    // Calls of one kind share their round trips, and so do reads among atomic operations.
    const kinds = pick<readonly Call['kind'][]>([KINDS, [pick(KINDS, random)], ['append', 'get']], random);
    const padding = random.below(4) === 0 ? PADDING : '';
    for (let left = 2 + random.below(CALLS_MAX - 2); left > 0; left--) {
      calls.push(this.#call(client, key, pick(kinds, random), `<${calls.length}${padding}>`));
      const gapMs = random.next() * pick(GAPS_MS, random);
      if (gapMs > 0) await pause(cluster.clock, gapMs);
      if (random.below(20) === 0) cluster.network.reset(host, pick(cluster.names, random));
    }
    return Promise.all([...calls, this.#call(client, key, 'get', '')]);
  }

  async #call(client: KvClient, key: string, kind: Call['kind'], mark: string): Promise<Call> {
    const { cluster, history } = this.#context;
    const send = {
      append: () => client.append(key, mark),
      script: () => client.script(APPEND).run({ keys: [key], args: [mark] }),
      update: () => client.update(key, (value) => (value ?? '') + mark),
      set: () => client.set(key, mark),
      delete: () => client.delete(key),
      get: () => client.get(key),
    };
    try {
      const result = await send[kind]();
      history.count(`unawaited ${kind}`, { kind: 'absent' }, cluster.clock.monotonicMs());
      return { kind, mark, outcome: 'ok', ...(kind === 'get' && { value: String(result ?? '') }) };
    } catch (error) {
      const { code, message, definite } = requireKvError(error);
      history.count(
        `unawaited ${kind}`,
        { kind: 'error', code, message, definite },
        cluster.clock.monotonicMs(),
      );
      return { kind, mark, outcome: definite ? 'failed' : 'unknown' };
    }
  }
}

/** A call with an unknown outcome may take effect at any later time, but only once. */
function isInOrder(calls: readonly Call[]): boolean {
  let expected = '';
  const unknown: string[] = [];
  for (const { kind, mark, outcome, value } of calls) {
    const replaces = kind === 'set' || kind === 'delete';
    if (outcome === 'unknown' && replaces) return true;
    if (outcome === 'unknown') unknown.push(mark);
    if (outcome !== 'ok') continue;
    if (value === undefined) expected = (replaces ? '' : expected) + (kind === 'delete' ? '' : mark);
    else if (unknown.reduce((rest, each) => rest.replace(each, ''), value) !== expected) return false;
  }
  return true;
}
