/**
 * Redis clients on different nodes that increment shared counters and publish in one transaction, and subscribers that record what arrives.
 * They run once during the faults, and once after the recovery, when the order of messages is guaranteed.
 */
import type { SeededRandom } from '../../src/base/seeded-random.ts';
import { pause, within } from '../../src/ports/pause.ts';
import type { Reply } from '../clients/resp-reply.ts';
import { randomStream } from '../support/random-stream.ts';
import { RespClient } from '../support/resp-client.ts';
import { findMisorderedMessages, findWrongMessages, type Published } from './checkers/messages.ts';
import { pick } from './fault.ts';
import { errorAnswer, itemsOf, numberOf, textOf } from './redis-port.ts';
import type { WorkloadContext } from './workload.ts';

const PUBLISHERS = 3;
const SUBSCRIBERS = 2;
export const PUBSUB_CLIENTS = PUBLISHERS + SUBSCRIBERS;
/** They have a database of their own, which the other checkers do not look at. */
const DATABASE = '2';
const KEYS = ['counter0', 'counter1', 'counter2'];
const CHANNEL = 'news';
const THINK_MS = 600;
const PIPELINED_MAX = 3;
/** So many calls of one script, each on one key, may run in parallel. */
const LONG_RUN = 12;
const CALM_PIPELINES = 8;
const TIMEOUT_MS = 40_000;
const DELIVERY_MS = 2000;
const FENCED = ['QUORAL', 'PIPELINE', 'FENCED'];

/** Its keys are declared, or follow the id among its arguments. */
const SCRIPT = `local counts = {}
for i = 1, #KEYS + #ARGV - 1 do counts[i] = redis.call('INCR', KEYS[i] or ARGV[i + 1]) end
redis.call('PUBLISH', '${CHANNEL}', ARGV[1])
return counts`;

const FORMS: readonly ((id: string, keys: readonly string[]) => string[][])[] = [
  (id, keys) => [['EVAL', SCRIPT, String(keys.length), ...keys, id]],
  (id, keys) => [['EVAL', SCRIPT, '0', id, ...keys]],
  (id, keys) => [['MULTI'], ...keys.map((key) => ['INCR', key]), ['PUBLISH', CHANNEL, id], ['EXEC']],
];

/** What one of the two phases has sent and received. */
interface Phase {
  readonly isOver: (pipelines: number) => boolean;
  readonly thinkMs: number;
  readonly sent: Published[];
}

export class Publishers {
  readonly #context: WorkloadContext;
  readonly #random: SeededRandom;
  readonly #sent: Published[] = [];
  readonly #problems: string[] = [];
  #connections = 0;

  constructor(context: WorkloadContext) {
    this.#context = context;
    this.#random = randomStream(context.options.seed, 'publishers');
  }

  async run(): Promise<void> {
    const { cluster, endMs } = this.#context;
    await this.#play({ isOver: () => cluster.clock.monotonicMs() >= endMs, thinkMs: THINK_MS, sent: [] });
  }

  /** The cluster must have recovered. @returns the violations of both phases, a sentence each. */
  async finish(): Promise<string[]> {
    const sent: Published[] = [];
    const subscribers = await this.#play({ isOver: (count) => count === CALM_PIPELINES, thinkMs: 0, sent });
    if (subscribers.length < SUBSCRIBERS) this.#problems.push('a client cannot subscribe after the faults');
    if (sent.every(({ outcome }) => typeof outcome === 'string'))
      this.#problems.push('no transaction commits after the faults');
    return [...this.#problems, ...subscribers.flatMap((ids) => findMisorderedMessages(sent, ids))];
  }

  /** @returns what each subscriber has received. */
  async #play(phase: Phase): Promise<string[][]> {
    const opened = await Promise.all(Array.from({ length: SUBSCRIBERS }, () => this.#subscribe()));
    const subscribers = opened.filter((each) => each !== undefined);
    await Promise.all(Array.from({ length: PUBLISHERS }, (_, i) => this.#publish(i, phase)));
    await pause(this.#context.cluster.clock, DELIVERY_MS);
    this.#sent.push(...phase.sent);
    for (const { client, ids } of subscribers) {
      client.close();
      this.#problems.push(...findWrongMessages(this.#sent, ids));
    }
    return subscribers.map(({ ids }) => ids);
  }

  async #subscribe(): Promise<{ client: RespClient; ids: string[] } | undefined> {
    const node = pick(this.#context.cluster.names, this.#random);
    const client = await this.#open(node, [['SUBSCRIBE', CHANNEL]]);
    if (client === undefined) return undefined;
    const ids: string[] = [];
    client.onReply = (reply) => {
      if (reply.kind === 'error') return;
      ids.push(textOf(itemsOf(reply)[2]!));
      this.#context.transcript.tell(`s@${node}`, `gets ${ids.at(-1)}`);
    };
    return { client, ids };
  }

  async #publish(index: number, phase: Phase): Promise<void> {
    const { cluster, options } = this.#context;
    let client: RespClient | undefined;
    let connection = '';
    for (let pipelines = 0; !phase.isOver(pipelines); pipelines++) {
      await pause(cluster.clock, this.#random.next() * phase.thinkMs);
      if (client === undefined || client.isClosed) {
        const node = cluster.names[(options.seed + index + pipelines) % cluster.names.length]!;
        connection = `p${++this.#connections}@${node}`;
        const isFenced = options.pipelineMode === 'fenced' || index === 0;
        client = await this.#open(node, [['SELECT', DATABASE], ...(isFenced ? [FENCED] : [])]);
      }
      if (client !== undefined)
        await this.#sendPipeline(client, connection, `${connection}/${pipelines}`, phase);
    }
    client?.close();
  }

  async #sendPipeline(client: RespClient, connection: string, name: string, { sent }: Phase): Promise<void> {
    const { cluster, history, transcript } = this.#context;
    const random = this.#random;
    const isLongRun = random.below(5) === 0;
    const transactions = Array.from(
      { length: isLongRun ? LONG_RUN : 1 + random.below(PIPELINED_MAX) },
      (_, i) => {
        const form = isLongRun ? FORMS[0]! : pick(FORMS, random);
        const length = isLongRun ? 1 : 1 + random.below(2);
        const id = `${name}.${i}`;
        const keys = [...new Set(Array.from({ length }, () => pick(KEYS, random)))];
        return { id, keys, commands: form(id, keys) };
      },
    );
    const asked = client.pipeline(transactions.flatMap(({ commands }) => commands));
    const replies = (await within(cluster.clock, TIMEOUT_MS, asked)) ?? [];
    // Only the first scripts of a `fenced` connection run in parallel, before the node knows that they publish.
    if (replies.length === 0 || random.below(2) === 0) client.close();
    for (const { id, keys, commands } of transactions) {
      const outcome = outcomeOf(keys, replies.splice(0, commands.length));
      sent.push({ id, connection, outcome });
      transcript.tell(
        connection,
        `${id} → ${typeof outcome === 'string' ? outcome : [...outcome].join(' ')}`,
      );
      if (typeof outcome !== 'string')
        history.count('transaction that publishes', { kind: 'absent' }, cluster.clock.monotonicMs());
    }
  }

  /** @returns undefined unless the commands succeed. */
  async #open(node: string, commands: readonly string[][]): Promise<RespClient | undefined> {
    const { cluster } = this.#context;
    const client = await RespClient.open(cluster, node, 'publisher').catch(() => undefined);
    const replies = client && (await within(cluster.clock, TIMEOUT_MS, client.pipeline(commands)));
    if (replies?.every((reply) => reply !== undefined && reply.kind !== 'error')) return client;
    client?.close();
    return undefined;
  }
}

function outcomeOf(keys: readonly string[], replies: readonly (Reply | undefined)[]): Published['outcome'] {
  const last = replies.at(-1);
  // If MULTI was refused, its commands have run one by one.
  if (last === undefined || (replies.length > 1 && replies[0]?.kind === 'error')) return 'unknown';
  if (last.kind === 'error') return errorAnswer(last.text).definite ? 'failed' : 'unknown';
  return new Map(keys.map((key, i) => [key, numberOf(itemsOf(last)[i]!)]));
}
