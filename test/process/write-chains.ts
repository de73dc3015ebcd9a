/**
 * A load that shows whether a copy of the data is a consistent cut. Each chain starts a write only after its previous one
 * was acknowledged, so a cut holds exactly the result of some prefix of each chain.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { KvClient } from '../../src/client/index.ts';
import { until } from './program.ts';

/** Null deletes the key. */
type Write = readonly [key: string, value: string | null];

interface Chain {
  readonly prefix: string;
  started: number;
  acknowledged: number;
}

/** The acknowledged writes of each chain at some time. */
export type Mark = readonly number[];

/** Creates, overwrites and deletes keys, which spread over all slots. */
function writeOf({ prefix }: Chain, index: number): Write {
  const round = Math.floor(index / 4);
  const writes: Write[] = [
    [`order:${round}`, `${round}`],
    [`payment:${round}`, `${round}`],
    [`latest:${round % 5}`, `${round}`],
    [`order:${Math.floor(round / 2)}`, null],
  ];
  const [key, value] = writes[index % 4]!;
  return [prefix + key, value];
}

export class WriteChains {
  readonly #client: KvClient;
  readonly #chains: Chain[] = [];
  readonly #running: Promise<void>[];
  #isStopped = false;

  constructor(client: KvClient, writers: number) {
    this.#client = client;
    this.#running = Array.from({ length: writers }, () => this.#write());
  }

  mark(): Mark {
    return this.#chains.map(({ acknowledged }) => acknowledged);
  }

  /** Waits for this many more acknowledged writes. */
  async progress(writes: number): Promise<void> {
    const total = () => this.mark().reduce((sum, count) => sum + count, 0);
    const goal = total() + writes;
    await until(`${writes} more writes are acknowledged`, () => total() >= goal);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }

  /** The chains whose keys in `data` are not the result of a prefix that includes `from` and was started by `to`. */
  brokenChains(data: ReadonlyMap<string, string>, from: Mark, to: Mark): string[] {
    const isIntact = (chain: Chain, i: number) => {
      const found = new Map([...data].filter(([key]) => key.startsWith(chain.prefix)));
      const state = new Map<string, string>();
      for (let length = 0; length <= Math.min(chain.started, (to[i] ?? -1) + 1); length++) {
        if (length >= (from[i] ?? 0) && isDeepStrictEqual(state, found)) return true;
        const [key, value] = writeOf(chain, length);
        if (value === null) state.delete(key);
        else state.set(key, value);
      }
      return false;
    };
    return this.#chains.filter((chain, i) => !isIntact(chain, i)).map(({ prefix }) => prefix);
  }

  /** A failed write may still take effect later, so it ends its chain, and the writer starts another. */
  async #write(): Promise<void> {
    while (!this.#isStopped) {
      const chain = { prefix: `chain:${this.#chains.length}:`, started: 0, acknowledged: 0 };
      this.#chains.push(chain);
      await this.#extend(chain).catch(() => delay(100));
    }
  }

  async #extend(chain: Chain): Promise<void> {
    while (!this.#isStopped) {
      const [key, value] = writeOf(chain, chain.started++);
      await (value === null ? this.#client.delete(key) : this.#client.set(key, value));
      chain.acknowledged++;
    }
  }
}
