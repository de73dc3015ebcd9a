/** The transaction clients of a run, a reader that looks for intents, and the final transactions through every node. */

import { latin1 } from '../../../src/base/bytes.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { parseCollection } from '../../../src/collections/parse.ts';
import { SCAN } from '../../../src/wire/message-type.ts';
import type { Answer, FrameClient } from '../../support/frame-client.ts';
import { valueText } from '../../support/watch-recorder.ts';
import { pick } from '../fault.ts';
import { roundTripMs } from '../options.ts';
import { LibraryCollectionPort } from '../pages/library-port.ts';
import { openLibrary, withPatience } from '../port.ts';
import { RedisPort } from '../redis-port.ts';
import type { Values } from '../values.ts';
import { drawBudget, type WorkloadContext } from '../workload.ts';
import { TransactionClient } from './client.ts';
import { GROUP_PREFIX, type Group, groupsOf } from './groups.ts';
import { LibraryTransactionPort } from './library-port.ts';
import { isFailure, type Outcome, type TransactionPort } from './port.ts';
import { RedisTransactionPort } from './redis-port.ts';

export const TRANSACTION_CLIENTS = 6;
/** The longest pause of a client between two operations. */
const THINK_MS = [100, 300, 1000] as const;
/** An operation on trees of tiny pages costs several times as much. */
const TREE_THINK_MS = [400, 800] as const;
const RETRY_MS = 200;
const TIMEOUT_MS = 6000;
/** A snapshot and an update of one group, with the client's own reads. */
const ROUND_TRIPS_PER_GROUP = 20;

export class TransactionWorkload {
  readonly #context: WorkloadContext;
  readonly #values: Values;
  readonly #random: SeededRandom;
  readonly #groups: readonly Group[];
  readonly #clients: TransactionClient[] = [];
  /** The elements that the successful attempts of {@link useEverywhere} have received in streamed replies. */
  #streamedElements = 0;

  constructor(context: WorkloadContext, values: Values) {
    this.#context = context;
    this.#values = values;
    this.#groups = groupsOf(context.options);
    this.#random = new SeededRandom(context.options.seed + 19);
  }

  /** Connects the clients; needs time to pass. Every third one uses the library. */
  async open(): Promise<void> {
    const { cluster } = this.#context;
    for (let i = 1; i <= TRANSACTION_CLIENTS; i++) {
      const name = `t${i}`;
      const port =
        i % 3 === 0
          ? await this.#libraryPort(name)
          : new RedisTransactionPort(this.#redisPort(name, pick(cluster.names, this.#random)));
      this.#clients.push(this.#client(name, port));
    }
  }

  /** Resolves when the clients' time is over. */
  async run(): Promise<void> {
    const random = this.#random;
    const thinkMs = pick(this.#context.options.pages ? TREE_THINK_MS : THINK_MS, random);
    // Half of the runs crowd all clients into one group at a time.
    const isCrowded = random.below(2) === 0;
    const nextGroup = (): Group =>
      isCrowded
        ? this.#groups[Math.floor(this.#now / 2500) % this.#groups.length]!
        : pick(this.#groups, random);
    const clients = this.#clients.map(async (client) => {
      await this.#repeat(thinkMs, () => client.step(nextGroup()));
      await client.close();
    });
    await Promise.all([...clients, this.#repeat(4 * thinkMs, () => this.#glimpse())]);
  }

  /**
   * The round trips that {@link useEverywhere} may take, one after the other. They grow with each streamed reply: a node that is no
   * replica fetches the pages piece by piece, and a piece may hold just one element.
   */
  get finalRoundTrips(): number {
    return (
      this.#context.cluster.names.length * this.#groups.length * ROUND_TRIPS_PER_GROUP +
      this.#streamedElements
    );
  }

  /**
   * Reads and updates every group through every node.
   * @param isTooLate is given each failure, and says whether to give up.
   */
  async useEverywhere(isTooLate: (problem: string) => boolean): Promise<void> {
    let attemptElements = 0;
    const onElements = (count: number) => {
      attemptElements += count;
    };
    for (const node of this.#context.cluster.names) {
      const port = this.#redisPort('last', node);
      port.waitForSlowReplies(roundTripMs(this.#context.options));
      const client = this.#client('last', new RedisTransactionPort(port, onElements));
      for (const group of this.#groups)
        for (const run of [() => client.readAll(group), () => client.update(group)]) {
          const attempt = () => {
            attemptElements = 0;
            return run();
          };
          const hasSucceeded = await this.#retry(attempt, (error) =>
            isTooLate(`${node} cannot use ${group.keys.join(', ')}: ${error}`),
          );
          if (hasSucceeded && this.#context.options.large) this.#streamedElements += attemptElements;
        }
      await client.close();
    }
  }

  /** @returns false if it gave up. */
  async #retry(run: () => Promise<Outcome>, isTooLate: (error: string) => boolean): Promise<boolean> {
    for (let outcome = await run(); isFailure(outcome); outcome = await run()) {
      if (isTooLate(`${outcome.code} ${outcome.message}`)) return false;
      await this.#pause(RETRY_MS);
    }
    return true;
  }

  /** Reads values in the ways that bypass quorum reads: a page of a scan, and a read of one replica. */
  async #glimpse(): Promise<void> {
    const { cluster, history, options } = this.#context;
    const node = pick(cluster.names, this.#random);
    const key = pick(pick(this.#groups, this.#random).keys, this.#random);
    const prefix = Buffer.from(GROUP_PREFIX);
    const scan = { prefix, limit: 100, values: true, ...(options.pages && { anyType: true }) };
    const page = await this.#ask(node, (client) => client.call(SCAN, scan));
    history.count('scan with values', page, this.#now);
    for (const entry of page.kind === 'result' ? (page.body.entries as Uint8Array[][]) : []) {
      const value = valueText({ value: entry[3] === undefined ? entry[2]! : parseCollection(entry[2]!) });
      history.glimpses.push({ by: `a scan through ${node}`, key: latin1(entry[0]!), value });
    }
    const read = await this.#ask(node, (client) =>
      client[options.pages ? 'getAny' : 'get'](key, { quorum: 1 }),
    );
    if (read.kind === 'value')
      history.glimpses.push({ by: `a read with R = 1 through ${node}`, key, value: read.value });
  }

  async #ask(node: string, send: (client: FrameClient) => Promise<Answer>): Promise<Answer> {
    const { cluster } = this.#context;
    const client = cluster.client(node);
    const answer = await withPatience(cluster.clock, TIMEOUT_MS, send(client));
    client.close();
    return answer;
  }

  #redisPort(host: string, node: string): RedisPort {
    return new RedisPort(this.#context.cluster, this.#random, host, node);
  }

  async #libraryPort(host: string): Promise<TransactionPort> {
    const { cluster, options } = this.#context;
    const client = await openLibrary(cluster, this.#random, host);
    const timeoutMs = () => drawBudget(options, this.#random);
    return options.pages
      ? new LibraryCollectionPort(client, timeoutMs, this.#random)
      : new LibraryTransactionPort(client, timeoutMs);
  }

  #client(name: string, port: TransactionPort): TransactionClient {
    return new TransactionClient(name, port, this.#random, this.#context, this.#values);
  }

  async #repeat(pauseMsMax: number, act: () => Promise<unknown>): Promise<void> {
    while (this.#now < this.#context.endMs) {
      await act();
      await this.#pause(this.#random.next() * pauseMsMax);
    }
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#context.cluster.clock.setTimer(ms, resolve));
  }

  get #now(): number {
    return this.#context.cluster.clock.monotonicMs();
  }
}
