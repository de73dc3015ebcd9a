/**
 * Scripted races around one pipeline, on five nodes with three replicas and fixed delays. A script holds single links back, and the
 * check of pipelines judges what its clients have seen. So it expects no particular replies, only a correct history.
 */
import { slotOfEngineKey } from '../../../src/storage/keyspace.ts';
import { Cluster } from '../../support/cluster.ts';
import { findDisorder, type Remainder } from '../../support/pipelines/check.ts';
import { type Command, get } from '../../support/pipelines/commands.ts';
import { SentPipeline } from '../../support/pipelines/sent-pipeline.ts';
import { RespClient } from '../../support/resp-client.ts';

export const LINK_MS = 0.5;
/** Far longer than a request takes, and far shorter than a group waits for a replica. */
export const MOMENT_MS = 15;
/** Every hold and every request ends within this. */
const QUIET_MS = 3000;

export interface Script {
  /** `any` if it has two failures. Default: `prefix`. */
  readonly remainder?: Remainder;
  play(site: Site): Promise<void>;
}

/** @returns the violation, if any. */
export async function playScript({ play, remainder = 'prefix' }: Script, seed: number): Promise<string[]> {
  const nodes = ['a', 'b', 'c', 'd', 'e'];
  const site = new Site(
    await Cluster.formed({ seed, nodes, delayMs: [LINK_MS, LINK_MS], hasLargeFiles: true }),
  );
  await play(site);
  const problem = await site.finish(remainder);
  return problem === undefined ? [] : [problem];
}

export class Site {
  readonly cluster: Cluster;
  readonly #sent: SentPipeline[] = [];
  readonly #keys: string[] = [];

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    // The first command of a pipeline that arrives in pieces would run alone.
    cluster.network.pieceBytesMax = 0;
  }

  /** A new key. @param owners the names of its replicas in alphabetical order, such as `abc`. */
  key(name: string, owners: string): string {
    const { placement } = this.cluster.machine('a').parts!.coordinator;
    for (let i = 0; ; i++) {
      const key = `${name}${i}`;
      const names = placement.owners(slotOfEngineKey(this.cluster.engineKey(key))).map((peer) => peer.name);
      if (names.sort().join('') !== owners) continue;
      this.#keys.push(key);
      return key;
    }
  }

  /** Sends a pipeline on a new connection. Time passes only for the connect. */
  async start(node: string, ...commands: Command[]): Promise<SentPipeline> {
    const { cluster } = this;
    const client = await RespClient.connect(cluster, node);
    const pipeline = new SentPipeline(`p${this.#sent.length}@${node}`, commands, () =>
      cluster.clock.monotonicMs(),
    );
    this.#sent.push(pipeline);
    client.onReply = (reply) => pipeline.onReply(reply);
    void client.pipeline(pipeline.requests);
    return pipeline;
  }

  /** Sends each command when the one before has been answered, and stops at one that waits. */
  async try(node: string, ...commands: Command[]): Promise<void> {
    for (const command of commands) {
      const pipeline = await this.start(node, command);
      if (!(await this.#within(MOMENT_MS, () => pipeline.isAnswered))) return;
    }
  }

  /** Lets time pass until these nodes hold keys. Their answers to the coordinator are then on the way. */
  staged(nodes: string): Promise<void> {
    return this.until(() => [...nodes].every((node) => this.holds(node)));
  }

  holds(node: string): boolean {
    return this.cluster.machine(node).parts!.holds.size > 0;
  }

  /** @throws Error unless the condition comes about. */
  async until(condition: () => boolean): Promise<void> {
    if (!(await this.#within(QUIET_MS, condition))) throw new Error(`it never came about: ${condition}`);
  }

  /** Holds back what each of the nodes `from` sends to each of `to`. @returns a function that lets it through. */
  delay(from: string, to: string): () => void {
    const { network } = this.cluster;
    const links = [...from].flatMap((sender) => [...to].map((receiver) => [sender, receiver] as const));
    for (const link of links) network.cutOneWay(...link);
    return () => {
      for (const link of links) network.healOneWay(...link);
    };
  }

  /** Kills a node, and loses what it has sent and what was on the way to it. Its links are then no longer delayed. */
  kill(node: string): void {
    const { network, names } = this.cluster;
    for (const other of names.filter((name) => name !== node)) {
      network.reset(node, other);
      network.healOneWay(node, other);
      network.healOneWay(other, node);
    }
    this.cluster.crash(node);
  }

  /** Ends the faults, and reads every key twice from all its replicas. */
  async finish(remainder: Remainder): Promise<string | undefined> {
    const { cluster } = this;
    cluster.heal();
    for (const node of cluster.names) if (!cluster.isRunning(node)) await cluster.restart(node);
    await cluster.run(QUIET_MS);
    const reads = [...this.#keys, ...this.#keys].map((key) => ({
      ...get(key),
      requests: [['QUORAL', 'GET', key, 'R', '3']],
    }));
    const last = await this.start('c', ...reads);
    await this.until(() => last.records.every(({ outcome }) => outcome === 'ok'));
    const pipelines = this.#sent.map(({ records }) => ({ commands: records, remainder }));
    return findDisorder({ pipelines, others: [], hasExactDeletes: true, endedAt: Infinity });
  }

  async #within(ms: number, condition: () => boolean): Promise<boolean> {
    const { clock } = this.cluster;
    const endMs = clock.monotonicMs() + ms;
    await clock.runUntil(endMs, condition);
    return condition();
  }
}
