/** A Redis client for blocking commands. It waits as long as its connection lasts, and then moves to a random node. */
import { pause, within } from '../../../src/ports/pause.ts';
import type { Reply } from '../../clients/resp-reply.ts';
import { LOST } from '../../support/frame-client.ts';
import { RespClient } from '../../support/resp-client.ts';
import { pick } from '../fault.ts';
import { errorAnswer } from '../redis-port.ts';
import { type Consumer, type Interruption, RECONNECT_MS, type Waited, type WaitPlan } from './consumer.ts';
import { type QueueContext, report, type Words } from './context.ts';
import type { Wait } from './records.ts';

interface Connection {
  readonly client: RespClient;
  readonly node: string;
  /** Each connection has its own, so that the wire tap can tell them apart. */
  readonly host: string;
  readonly id: string;
}

export class RedisConsumer implements Consumer {
  readonly name: string;
  outstanding: string | undefined;
  readonly #context: QueueContext;
  #connection: Connection | undefined;
  #connections = 0;

  constructor(name: string, context: QueueContext) {
    this.name = name;
    this.#context = context;
  }

  async wait(words: Words, { timeoutMs, interruption }: WaitPlan): Promise<Waited> {
    const { cluster, tap, doubtWatch } = this.#context;
    const connection = await this.#connect();
    const { node } = connection;
    const [by, calledAt] = [`${this.name}@${node}`, cluster.clock.monotonicMs()];
    const jobs = tap.jobsTo(connection.host);
    this.outstanding = `${words.join(' ')} by ${by}, sent at ${Math.round(calledAt)} ms`;
    const asked = doubtWatch.during(connection.client.ask(...words));
    const isInterrupted =
      interruption !== undefined &&
      !(await within(
        cluster.clock,
        interruption.afterMs,
        asked.then(() => true),
      ));
    const how = isInterrupted ? interruption.how : undefined;
    if (how !== undefined) void this.#interrupt(connection, how);
    const reply = await asked;
    this.outstanding = undefined;
    const call = { by, calledAt, returnedAt: cluster.clock.monotonicMs() };
    report(this.#context, call, words, reply?.kind === 'error' ? errorAnswer(reply.text) : (reply ?? LOST));
    if (isInterrupted || reply?.kind === 'error') this.close();
    return { ...call, node, timeoutMs, ending: endingOf(reply, how), jobs, reply };
  }

  close(): void {
    this.#connection?.client.close();
  }

  async #connect(): Promise<Connection> {
    const { cluster, random } = this.#context;
    while (this.#connection?.client.isClosed !== false) {
      const [node, host] = [pick(cluster.names, random), `${this.name}.${this.#connections++}`];
      const client = await this.#open(node, host);
      const id = await client?.ask('CLIENT', 'ID');
      if (client !== undefined && id?.kind === 'integer') {
        this.#connection = { client, node, host, id: id.text };
      } else {
        client?.close();
        await pause(cluster.clock, RECONNECT_MS);
      }
    }
    return this.#connection;
  }

  async #interrupt({ client, node, id }: Connection, how: Interruption): Promise<void> {
    const { cluster, transcript } = this.#context;
    transcript.tell(`${this.name}@${node}`, how);
    if (how === 'reset') return client.close();
    if (how === 'half-close') return client.end();
    const process = cluster.machine(node).node;
    const other = await this.#open(node, this.name);
    // After a restart, the id may belong to another client.
    if (cluster.machine(node).node === process) await other?.ask('CLIENT', 'UNBLOCK', id);
    other?.close();
  }

  #open(node: string, host: string): Promise<RespClient | undefined> {
    return RespClient.open(this.#context.cluster, node, host).catch(() => undefined);
  }
}

function endingOf(reply: Reply | undefined, how: Interruption | undefined): Wait['ending'] {
  if (reply !== undefined && reply.kind !== 'null') return reply.kind === 'error' ? 'error' : 'served';
  if (how === 'reset' || how === 'half-close') return 'left';
  if (reply === undefined) return 'lost';
  return how === 'unblock' ? 'unblocked' : 'timeout';
}
