/** Transactions through the client library's `transaction`, and its plain and atomic operations beside them. */
import { KvError } from '../../../src/base/errors.ts';
import type { KvClient } from '../../../src/client/kv-client.ts';
import type { Transaction } from '../../../src/client/recipes/transaction.ts';
import type { Access } from '../../support/transaction-history.ts';
import { type Method, type Outcome, type Step, type TransactionPort, writesOf } from './port.ts';

export class LibraryTransactionPort implements TransactionPort {
  readonly where = 'library';
  readonly methods: readonly Method[] = [
    { name: 'library', run: (steps) => outcomeOf(this.#transact(steps)) },
  ];
  readonly #client: KvClient;
  readonly #timeoutMs: () => number;

  /** @param timeoutMs draws the timeout of each call. */
  constructor(client: KvClient, timeoutMs: () => number) {
    this.#client = client;
    this.#timeoutMs = timeoutMs;
  }

  runAlone(step: Step): Promise<Outcome> {
    return outcomeOf(this.#request(step));
  }

  close(): Promise<void> {
    return this.#client.close();
  }

  #transact(steps: readonly Step[]): Promise<Access[]> {
    const callback = async (tx: Transaction): Promise<Access[]> => {
      const accesses: Access[] = [];
      for (const step of steps) accesses.push(...(await perform(tx, step)));
      return accesses;
    };
    // A transaction takes several round trips.
    return this.#client.transaction(callback, { timeoutMs: 3 * this.#timeoutMs() });
  }

  async #request(step: Step): Promise<Access[]> {
    const [client, { key }, options] = [this.#client, step, { timeoutMs: this.#timeoutMs() }];
    switch (step.kind) {
      case 'get':
        return [{ kind: 'read', key, value: (await client.get(key, options)) ?? '' }];
      case 'delete':
        await client.delete(key, options);
        return writesOf(step);
      case 'set':
        await client.set(key, step.value, { ...options, ...expiryOf(step) });
        return writesOf(step);
      case 'append':
        return [{ ...step, length: await client.append(key, step.value, options) }];
      case 'increment':
        return [{ ...step, result: await client.increment(key, step.by, options) }];
    }
  }
}

/** An append or an increment is a read and a write here, so only the commit's conditions make it atomic. */
async function perform(tx: Transaction, step: Step): Promise<Access[]> {
  const { key } = step;
  if (step.kind === 'set') tx.set(key, step.value, expiryOf(step));
  if (step.kind === 'delete') tx.delete(key);
  if (step.kind === 'set' || step.kind === 'delete') return writesOf(step);
  const value = (await tx.get(key)) ?? '';
  if (step.kind === 'append') tx.set(key, value + step.value, { keepExpiry: true });
  if (step.kind === 'increment') tx.set(key, `${Number(value) + step.by}`, { keepExpiry: true });
  return [{ kind: 'read', key, value }, ...writesOf(step)];
}

export function expiryOf({ ttlMs }: { readonly ttlMs: number }): { ttlMs?: number } {
  return ttlMs === 0 ? {} : { ttlMs };
}

export async function outcomeOf(running: Promise<Access[]>): Promise<Outcome> {
  try {
    return await running;
  } catch (error) {
    if (!(error instanceof KvError)) throw error;
    return { kind: 'error', code: error.code, message: error.message, definite: error.definite };
  }
}
