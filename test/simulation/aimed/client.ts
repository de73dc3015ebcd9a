/** The client of an aimed run. It checks each reply against the key's register, and allows only the losses that `guarantees.md` lists. */
import type { Cluster } from '../../support/cluster.ts';
import { type Answer, type AskOptions, brief, type FrameClient } from '../../support/frame-client.ts';
import { RespClient } from '../../support/resp-client.ts';
import { Register, STRIDE } from '../beyond/register.ts';
import { withPatience } from '../port.ts';
import type { Transcript } from '../transcript.ts';
import { type KeyPlan, keyPlans } from './keys.ts';

/** The exceptions of `guarantees.md` that two faults can meet. Only the first must be logged. */
export type Exception = 'all copies lost' | 'power outage';

export interface Key extends KeyPlan {
  readonly register: Register;
  /** A bit has flipped in one replica's entry. */
  isCorrupted?: boolean;
  /** Set if the key may lose its last write. */
  exception?: Exception;
  /** A read has shown that loss. */
  isLost?: boolean;
}

/** Longer than any request, also one that a starting node holds back. */
const PATIENCE_MS = 15_000;

export class Client {
  readonly keys: readonly Key[] = keyPlans().map((plan) => ({ ...plan, register: new Register() }));
  /** The state of the last FLUSHALL. */
  flush: 'none' | 'running' | 'failed' | 'done' = 'none';
  readonly #cluster: Cluster;
  readonly #transcript: Transcript;
  readonly #onViolation: (what: string) => void;
  #sets = 0;

  constructor(cluster: Cluster, transcript: Transcript, onViolation: (what: string) => void) {
    this.#cluster = cluster;
    this.#transcript = transcript;
    this.#onViolation = onViolation;
  }

  /** @returns whether the write was acknowledged. */
  async write(via: string, key: Key, what: 'set' | 'delete', options?: AskOptions): Promise<boolean> {
    const value = what === 'set' ? ++this.#sets * STRIDE : 0;
    const answer = await this.#ask(via, `${what} ${key.name} ${value || ''}`, (client) =>
      what === 'set' ? client.set(key.name, `${value}`, options) : client.delete(key.name, options),
    );
    if (answer.kind !== 'error') key.register.onWrite(value, 'done', 0);
    else if (!answer.definite) key.register.onWrite(value, 'in doubt', 0);
    return answer.kind !== 'error';
  }

  /** @returns whether it got a value. */
  async read(via: string, key: Key, quorum = 0): Promise<boolean> {
    const { name, register } = key;
    const answer = await this.#ask(via, `get ${name}`, (client) => client.get(name, { quorum }));
    if (answer.kind === 'error') return false;
    const value = answer.kind === 'value' ? Number(answer.value) : 0;
    const found = `a read of ${name} through ${via} found ${value || 'nothing'}`;
    if (!register.canHaveHeld(value)) this.#onViolation(`invented value: ${found}`);
    else if (!register.allows(value)) {
      if (key.exception !== undefined) key.isLost = true;
      else if (register.current === 0) this.#onViolation(`deleted key returned: ${found}`);
      else this.#onViolation(`lost write: ${found} instead of ${register.current}`);
    }
    register.onSeen(value, 0);
    return true;
  }

  /** Lets time pass until these requests have ended. */
  all<T>(requests: readonly Promise<T>[]): Promise<T[]> {
    return this.#cluster.until(Promise.all(requests));
  }

  startFlush(): void {
    this.flush = 'running';
    void this.#flush('a').then((isDone) => (this.flush = isDone ? 'done' : 'failed'));
  }

  /** Runs FLUSHALL, which must delete the keys that have a value by now. @returns whether it replied OK. */
  async #flush(via: string): Promise<boolean> {
    const old = this.keys.filter(({ register }) => register.current !== 0);
    for (const { register } of old) register.onWrite(0, 'in doubt', 0);
    const client = await RespClient.open(this.#cluster, via);
    const reply = await client.ask('FLUSHALL');
    client.close();
    this.#transcript.tell(`c@${via}`, `FLUSHALL → ${reply && 'text' in reply ? reply.text : 'no reply'}`);
    if (reply?.kind !== 'simple') return false;
    for (const { register } of old) register.onWrite(0, 'done', 0);
    return true;
  }

  async #ask(via: string, what: string, send: (client: FrameClient) => Promise<Answer>): Promise<Answer> {
    const client = this.#cluster.client(via);
    const answer = await withPatience(this.#cluster.clock, PATIENCE_MS, send(client));
    client.close();
    this.#transcript.tell(`c@${via}`, `${what} → ${brief(answer)}`);
    return answer;
  }
}
