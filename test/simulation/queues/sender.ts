/** A Redis client for the commands that do not block. */
import type { Reply } from '../../clients/resp-reply.ts';
import { pick } from '../fault.ts';
import { RedisPort } from '../redis-port.ts';
import type { Failure } from '../transactions/port.ts';
import { type QueueContext, report, type Words } from './context.ts';
import type { Write } from './records.ts';

export interface Sent extends Write {
  /** Undefined unless the outcome is `ok`. */
  readonly reply: Reply | undefined;
}

export class Sender {
  readonly #name: string;
  readonly #context: QueueContext;
  readonly #port: RedisPort;

  constructor(name: string, context: QueueContext) {
    const { cluster, random } = context;
    this.#name = name;
    this.#context = context;
    this.#port = new RedisPort(cluster, random, name, pick(cluster.names, random));
  }

  command(words: Words): Promise<Sent> {
    return this.#record(words, () => this.#port.command(words));
  }

  /** Runs a command on one key in a script. */
  script([name, key, ...rest]: Words): Promise<Sent> {
    return this.command(['EVAL', `return redis.call('${name}', KEYS[1], unpack(ARGV))`, '1', key!, ...rest]);
  }

  multi(commands: readonly Words[]): Promise<Sent> {
    return this.#record(['MULTI', ...commands.flat()], () => this.#port.multi(commands));
  }

  close(): Promise<void> {
    return this.#port.close();
  }

  async #record(words: Words, send: () => Promise<Reply | Failure>): Promise<Sent> {
    const { clock } = this.#context.cluster;
    const [by, calledAt] = [`${this.#name}@${this.#port.where}`, clock.monotonicMs()];
    const result = await send();
    const call = { by, calledAt, returnedAt: clock.monotonicMs() };
    report(this.#context, call, words, result);
    return 'code' in result
      ? { ...call, outcome: result.definite ? 'failed' : 'unknown', reply: undefined }
      : { ...call, outcome: 'ok', reply: result };
  }
}
