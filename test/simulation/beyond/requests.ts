/** The client of a run beyond the tolerated faults. It checks each reply against the key's register. */
import { type Answer, brief, type FrameClient } from '../../support/frame-client.ts';
import { pick } from '../fault.ts';
import { withPatience } from '../port.ts';
import { increment } from '../restarts.ts';
import type { Aftermath, Key } from './aftermath.ts';
import { STRIDE } from './register.ts';
import type { Site } from './site.ts';

/** The reads and increments that were sent between a loss and the end of its recovery. */
export interface ReadCounts {
  /** Returned a value that had to be the right one. */
  checked: number;
  /** Returned a value while an exception applied. */
  excused: number;
  /** Those of the excused that did show a lost write. */
  stale: number;
  failed: number;
}

/** Longer than any request, also one that a starting node holds back. */
const PATIENCE_MS = 15_000;

export class Requests {
  readonly reads: ReadCounts = { checked: 0, excused: 0, stale: 0, failed: 0 };
  /** Defined from a loss until its recovery is complete. */
  aftermath: Aftermath | undefined;
  /** The keys that have shown an excused loss. */
  readonly lost = new Set<Key>();
  /** The nodes that get requests; all running ones by default. */
  nodes: readonly string[] | undefined;
  readonly #site: Site;
  #sets = 0;

  constructor(site: Site) {
    this.#site = site;
  }

  /** @returns whether it got a value. */
  async get(key: Key, quorum = 0): Promise<boolean> {
    const answer = await this.ask(`get ${key.name}`, (client) => client.get(key.name, { quorum }));
    if (answer.kind === 'error') this.#onFailedRead();
    else this.#onRead(key, answer.kind === 'value' ? Number(answer.value) : 0, 'a read');
    return answer.kind !== 'error';
  }

  async increment(key: Key): Promise<void> {
    const answer = await this.ask(`increment ${key.name}`, (client) => increment(client, key.name));
    const result = answer.kind === 'result' ? Number(answer.body.value) : undefined;
    if (result === undefined) this.#onFailedRead();
    else this.#onRead(key, result - 1, 'an increment');
    if (answer.kind !== 'error' || !answer.definite) key.register.onIncrement(result, this.#site.nowMs);
  }

  async set(key: Key): Promise<void> {
    const value = ++this.#sets * STRIDE;
    const send = (client: FrameClient) => client.set(key.name, `${value}`);
    this.#onWrite(key, value, await this.ask(`set ${key.name} ${value}`, send));
  }

  async delete(key: Key): Promise<void> {
    this.#onWrite(key, 0, await this.ask(`delete ${key.name}`, (client) => client.delete(key.name)));
  }

  /** Sends a request through a random node. */
  async ask(what: string, send: (client: FrameClient) => Promise<Answer>): Promise<Answer> {
    const { cluster, random, running, transcript } = this.#site;
    const node = pick(this.nodes ?? (running.length > 0 ? running : cluster.names), random);
    const client = cluster.client(node);
    const answer = await withPatience(cluster.clock, PATIENCE_MS, send(client));
    client.close();
    transcript.tell(`c@${node}`, `${what} → ${answer.kind === 'result' ? answer.body.value : brief(answer)}`);
    return answer;
  }

  #onWrite({ register }: Key, value: number, answer: Answer): void {
    if (answer.kind === 'error' && answer.definite) return;
    register.onWrite(value, answer.kind === 'error' ? 'in doubt' : 'done', this.#site.nowMs);
  }

  #onFailedRead(): void {
    if (this.aftermath !== undefined) this.reads.failed++;
  }

  #onRead(key: Key, value: number, by: string): void {
    const { name, register } = key;
    const { aftermath } = this;
    const isExcused = aftermath?.exceptions.has(key) === true;
    if (aftermath !== undefined) this.reads[isExcused ? 'excused' : 'checked']++;
    if (!register.canHaveHeld(value))
      this.#site.onViolation(`invented value: ${by} of ${name} found ${value}, which no write explains`);
    else if (register.allows(value)) aftermath?.onConfirmed(key);
    else if (isExcused) {
      this.reads.stale++;
      this.lost.add(key);
    } else
      this.#site.onViolation(`lost write: ${by} of ${name} found ${value} instead of ${register.current}`);
    register.onSeen(value, this.#site.nowMs);
  }
}
