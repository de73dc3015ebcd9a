/** Transactions over the Redis protocol: MULTI, WATCH, and scripts that declare all their keys or only the first. */

import type { Reply } from '../../clients/resp-reply.ts';
import { spelledBy, spellingCommand, spellingScript } from '../../support/spelled-values.ts';
import type { Access } from '../../support/transaction-history.ts';
import { itemsOf, numberOf, type RedisPort, textOf } from '../redis-port.ts';
import {
  type Failure,
  isFailure,
  type Method,
  type Outcome,
  type Step,
  type TransactionPort,
  writesOf,
} from './port.ts';

export const WATCH_FIRED: Failure = { kind: 'error', code: 'CHANGED', message: '', definite: true };

/** Runs each argument as a command of words, and returns the replies. */
export const SCRIPT = `local replies = {}
for i, line in ipairs(ARGV) do
  local words = {}
  for word in string.gmatch(line, '%S+') do words[#words + 1] = word end
  replies[i] = redis.call(unpack(words))
end
return replies`;

export class RedisTransactionPort implements TransactionPort {
  readonly methods: readonly Method[] = [
    { name: 'multi', run: (steps) => this.multi(steps) },
    { name: 'watch', run: (steps) => this.#watch(steps) },
    { name: 'script', run: (steps) => this.#script(steps, steps) },
    { name: 'script with undeclared keys', run: (steps) => this.#script(steps, steps.slice(0, 1)) },
  ];
  readonly #port: RedisPort;
  readonly #onElements: ((count: number) => void) | undefined;

  /** @param onElements gets the size of each collection that is read outside of MULTI and scripts. */
  constructor(port: RedisPort, onElements?: (count: number) => void) {
    this.#port = port;
    this.#onElements = onElements;
  }

  get where(): string {
    return this.#port.where;
  }

  runAlone(step: Step): Promise<Outcome> {
    return this.#ask(commandOf(step), (reply) => {
      if (reply.kind === 'array') this.#onElements?.(reply.items.length);
      return accessesOf([step], [reply]);
    });
  }

  getMany(keys: readonly string[]): Promise<Outcome> {
    const steps = keys.map((key): Step => ({ kind: 'get', key }));
    return this.#ask(['MGET', ...keys], (reply) => accessesOf(steps, itemsOf(reply)));
  }

  /** Leaves the connection at R = 1. */
  async getManyWeakly(keys: readonly string[]): Promise<Outcome> {
    await this.#ask(['QUORAL', 'LEVEL', '1', '0']);
    return this.getMany(keys);
  }

  close(): Promise<void> {
    return this.#port.close();
  }

  async multi(steps: readonly Step[]): Promise<Outcome> {
    const reply = await this.#port.multi(steps.map(commandOf));
    if ('code' in reply) return reply;
    return reply.kind === 'null' ? WATCH_FIRED : accessesOf(steps, itemsOf(reply));
  }

  /** Reads outside of MULTI, so that only WATCH makes the reads part of the transaction. */
  async #watch(steps: readonly Step[]): Promise<Outcome> {
    const gets = steps.filter(({ kind }) => kind === 'get');
    if (gets.length === 0) return this.multi(steps);
    const reads: Access[] = [];
    for (const get of gets) {
      const watched = await this.#ask(['WATCH', get.key]);
      const read = isFailure(watched) ? watched : await this.runAlone(get);
      if (isFailure(read)) {
        await this.#ask(['UNWATCH']);
        return { ...read, definite: true };
      }
      reads.push(...read);
    }
    const written = await this.multi(steps.filter(({ kind }) => kind !== 'get'));
    return isFailure(written) ? written : [...reads, ...written];
  }

  #script(steps: readonly Step[], declared: readonly Step[]): Promise<Outcome> {
    const keys = declared.map(({ key }) => key);
    const lines = steps.map((step) => commandOf(step).join(' '));
    return this.#ask(
      spellingScript(steps, keys) ?? ['EVAL', SCRIPT, `${keys.length}`, ...keys, ...lines],
      (reply) => accessesOf(steps, itemsOf(reply)),
    );
  }

  async #ask(words: readonly string[], read: (reply: Reply) => Outcome = () => []): Promise<Outcome> {
    const reply = await this.#port.command(words);
    return 'code' in reply ? reply : read(reply);
  }
}

function commandOf(step: Step): string[] {
  return spellingCommand(step) ?? stringCommandOf(step);
}

function stringCommandOf(step: Step): string[] {
  switch (step.kind) {
    case 'get':
      return ['GET', step.key];
    case 'delete':
      return ['DEL', step.key];
    case 'set':
      return ['SET', step.key, step.value, ...(step.ttlMs === 0 ? [] : ['PX', `${step.ttlMs}`])];
    case 'append':
      return ['APPEND', step.key, step.value];
    case 'increment':
      return ['INCRBY', step.key, `${step.by}`];
  }
}

function valueIn(reply: Reply): string {
  if (reply.kind === 'array') return spelledBy(reply.items.map(textOf));
  return reply.kind === 'null' ? '' : textOf(reply);
}

function accessesOf(steps: readonly Step[], replies: readonly Reply[]): Access[] {
  return steps.flatMap((step, i): Access[] => {
    const reply = replies[i]!;
    const { key } = step;
    if (reply.kind === 'error') throw new Error(`${step.kind} ${key} failed alone: ${reply.text}`);
    switch (step.kind) {
      case 'get':
        return [{ kind: 'read', key, value: valueIn(reply) }];
      case 'delete':
        return [{ kind: 'exists', key, isPresent: numberOf(reply) === 1 }, ...writesOf(step)];
      case 'set':
        return writesOf(step);
      case 'append':
        return [{ ...step, length: numberOf(reply) }];
      default:
        return [{ ...step, result: numberOf(reply) }];
    }
  });
}
