/** A Redis client that uses a list as a register with appends: its value is the concatenation of its elements. */
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { markOf } from '../support/appends.ts';
import { brief } from '../support/frame-client.ts';
import type { Operation } from '../support/linearizability.ts';
import { pick } from './fault.ts';
import { itemsOf, numberOf, RedisPort, textOf } from './redis-port.ts';
import type { Values } from './values.ts';
import type { WorkloadContext } from './workload.ts';

export const LIST_CLIENTS = 2;
export const LIST_KEY = 'list0';
const THINK_MS = 400;
/** All elements have one length, so the reply to RPUSH gives the length of the concatenation. */
const NAME_LENGTH = 7;

type Effect = Pick<Operation, 'kind' | 'value' | 'length'>;

export class ListClient {
  readonly #name: string;
  readonly #context: WorkloadContext;
  readonly #values: Values;
  readonly #random: SeededRandom;
  readonly #port: RedisPort;

  constructor(number: number, context: WorkloadContext, values: Values) {
    this.#name = `l${number}`;
    this.#context = context;
    this.#values = values;
    this.#random = new SeededRandom(context.options.seed * 1000 + 500 + number);
    this.#port = new RedisPort(
      context.cluster,
      this.#random,
      this.#name,
      pick(context.cluster.names, this.#random),
    );
  }

  async run(): Promise<void> {
    const { cluster, endMs } = this.#context;
    while (cluster.clock.monotonicMs() < endMs) {
      const choice = this.#random.below(20);
      const value = markOf(this.#values.next().padStart(NAME_LENGTH, '0'));
      if (choice === 0) await this.#send(['DEL', LIST_KEY], { kind: 'write', value: '' });
      else if (choice < 8) await this.#send(['LRANGE', LIST_KEY, '0', '-1'], { kind: 'read', value: '' });
      else await this.#send(['RPUSH', LIST_KEY, value], { kind: 'append', value });
      await new Promise<void>((resolve) => cluster.clock.setTimer(this.#random.next() * THINK_MS, resolve));
    }
    await this.#port.close();
  }

  async #send(words: readonly string[], effect: Effect): Promise<void> {
    const { cluster, history, transcript } = this.#context;
    const [calledAt, by] = [cluster.clock.monotonicMs(), `${this.#name}@${this.#port.where}`];
    const reply = await this.#port.command(words);
    const returnedAt = cluster.clock.monotonicMs();
    const failure = 'code' in reply ? reply : undefined;
    history.count(words[0]!, failure ?? { kind: 'absent' }, returnedAt);
    transcript.tell(by, `${words.join(' ')} → ${failure === undefined ? 'done' : brief(failure)}`);
    if ('code' in reply) {
      if (!reply.definite && effect.kind !== 'read')
        history.add(LIST_KEY, { ...effect, calledAt, returnedAt: Infinity, by });
      return;
    }
    const found = effect.kind === 'read' ? { value: itemsOf(reply).map(textOf).join('') } : {};
    const made = effect.kind === 'append' ? { length: numberOf(reply) * effect.value.length } : {};
    history.add(LIST_KEY, { ...effect, ...found, ...made, calledAt, returnedAt, by });
  }
}
