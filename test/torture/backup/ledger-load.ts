/** Library clients that fill a {@link Ledger}: keys and hash fields that are created, overwritten and deleted, and transfers. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { KvClient } from '../../../src/client/index.ts';
import type { Random } from '../../../src/ports/random.ts';
import { ACCOUNT, HASH, type Ledger, PREFIX, RECEIPT, type Transfer } from './ledger.ts';

const KEY_WRITERS = 4;
/** Each has accounts of its own, so that no transfer waits for another. */
const TRANSFER_WRITERS = 3;
const ACCOUNTS_PER_WRITER = 8;
const PAUSE_MS = 20;
/** A writer chooses among this many keys, so the writes of one key fall into different moments. */
const OPEN_KEYS = 32;
/** Large enough that the hash is soon paged. */
const FIELD_CHARACTERS = 2000;
const TRANSACTION_TIMEOUT_MS = 5000;

type Send = (key: string, value: string | undefined) => Promise<unknown>;

export class LedgerLoad {
  readonly #client: KvClient;
  readonly #ledger: Ledger;
  readonly #random: Random;
  readonly #loops: Promise<void>[];
  #lastId = 0;
  #isStopping = false;

  /** Starts at once. */
  constructor(client: KvClient, ledger: Ledger, random: Random) {
    this.#client = client;
    this.#ledger = ledger;
    this.#random = random;
    const toKey: Send = (key, value) => (value === undefined ? client.delete(key) : client.set(key, value));
    const toField: Send = (key, value) => {
      const field = key.slice(HASH.length + 1);
      return value === undefined ? client.hashDelete(HASH, field) : client.hashSet(HASH, field, value);
    };
    const steps = [
      ...Array.from({ length: KEY_WRITERS }, () => this.#writer(`${PREFIX}key:`, 0, toKey)),
      this.#writer(`${HASH}:`, FIELD_CHARACTERS, toField),
      ...Array.from({ length: TRANSFER_WRITERS }, (_, writer) => () => this.#transfer(writer)),
    ];
    this.#loops = steps.map(async (step) => {
      for (; !this.#isStopping; await sleep(PAUSE_MS)) await step();
    });
  }

  /** Waits for the writes in flight. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#loops);
  }

  /** Each step makes one write. A key is given up at random, and always after a delete or a failure. */
  #writer(prefix: string, valueCharacters: number, send: Send): () => Promise<void> {
    const open = new Map<number, string>();
    return async () => {
      const index = this.#random.below(OPEN_KEYS);
      const isDelete = open.has(index) && this.#random.below(3) === 0;
      const key = open.getOrInsertComputed(index, () => `${prefix}${++this.#lastId}`);
      const value = isDelete ? undefined : `${++this.#lastId}`.padEnd(valueCharacters, '.');
      const isAcknowledged = await this.#ledger.record(key, value, () => send(key, value));
      if (!isAcknowledged || isDelete || this.#random.below(3) === 0) open.delete(index);
    };
  }

  async #transfer(writer: number): Promise<void> {
    const account = (index: number) => `${ACCOUNT}${writer}:${index % ACCOUNTS_PER_WRITER}`;
    const first = this.#random.below(ACCOUNTS_PER_WRITER);
    const [from, to] = [account(first), account(first + 1 + this.#random.below(ACCOUNTS_PER_WRITER - 1))];
    // No two amounts are equal, so the parts of two transfers cannot cancel out.
    const amount = ++this.#lastId;
    const [key, receipt] = [`${RECEIPT}${amount}`, JSON.stringify({ from, to, amount } satisfies Transfer)];
    await this.#ledger.record(key, receipt, () =>
      this.#client.transaction(
        async (tx) => {
          const [source, target] = await Promise.all([tx.get(from), tx.get(to)]);
          tx.set(from, `${Number(source) - amount}`);
          tx.set(to, `${Number(target) + amount}`);
          tx.set(key, receipt);
        },
        { timeoutMs: TRANSACTION_TIMEOUT_MS },
      ),
    );
  }
}
