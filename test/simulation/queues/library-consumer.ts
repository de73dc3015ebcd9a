/** A consumer that uses the client library, and aborts where others disconnect. It has no retries, so each wait has one node. */
import { KvError, requireKvError } from '../../../src/base/errors.ts';
import type { KvClient } from '../../../src/client/kv-client.ts';
import { pause } from '../../../src/ports/pause.ts';
import { openLibrary } from '../port.ts';
import { type Consumer, RECONNECT_MS, type Waited, type WaitPlan } from './consumer.ts';
import { type QueueContext, report, type Words } from './context.ts';
import { jobsIn } from './jobs.ts';

export class LibraryConsumer implements Consumer {
  readonly name: string;
  outstanding: string | undefined;
  readonly #context: QueueContext;
  #client: KvClient | undefined;
  #clients = 0;

  constructor(name: string, context: QueueContext) {
    this.name = name;
    this.#context = context;
  }

  async wait(words: Words, plan: WaitPlan): Promise<Waited> {
    const { cluster, tap, doubtWatch } = this.#context;
    const client = await this.#connect();
    const calledAt = cluster.clock.monotonicMs();
    let node = 'none';
    tap.bySender.set(this.#host, (text, to) => {
      if (text.includes(words[0]!.toLowerCase())) node = to;
    });
    const written = tap.jobsTo(this.#host);
    this.outstanding = `${words.join(' ')} by ${this.name}, sent at ${Math.round(calledAt)} ms`;
    const result = await doubtWatch.during(this.#send(client, words, plan));
    this.outstanding = undefined;
    const call = { by: `${this.name}@${node}`, calledAt, returnedAt: cluster.clock.monotonicMs() };
    const wait = { ...call, node, timeoutMs: plan.timeoutMs, reply: undefined };
    const labelled = [`library ${words[0]}`, ...words.slice(1)];
    if (!(result instanceof KvError)) {
      report(this.#context, call, labelled, { kind: 'simple', text: result });
      return { ...wait, ending: result === 'null' ? 'timeout' : 'served', jobs: jobsIn(result) };
    }
    const { code, message, definite } = result;
    report(this.#context, call, labelled, { kind: 'error', code, message, definite });
    if (definite) return { ...wait, ending: code === 'ABORTED' ? 'unblocked' : 'error', jobs: [] };
    await this.close();
    return { ...wait, ending: 'left', jobs: written };
  }

  async close(): Promise<void> {
    await this.#client?.close();
    this.#client = undefined;
  }

  /** @returns the reply in JSON. */
  #send(client: KvClient, [name, ...args]: Words, { interruption }: WaitPlan): Promise<string | KvError> {
    const abort = new AbortController();
    if (interruption !== undefined)
      this.#context.cluster.clock.setTimer(interruption.afterMs, () => abort.abort());
    return client.command(name!, ...args, { signal: abort.signal }).then(JSON.stringify, requireKvError);
  }

  async #connect(): Promise<KvClient> {
    const { cluster, random } = this.#context;
    while (this.#client === undefined) {
      this.#clients++;
      const opened = await openLibrary(cluster, random, this.#host, { retries: 0 }).catch(requireKvError);
      if (opened instanceof KvError) await pause(cluster.clock, RECONNECT_MS);
      else this.#client = opened;
    }
    return this.#client;
  }

  get #host(): string {
    return `${this.name}.${this.#clients}`;
  }
}
