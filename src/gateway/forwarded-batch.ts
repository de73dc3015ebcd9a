/** A batch of atomic operations on one key that one node forwards to another (CHANGES): where it goes, and how it is executed. */
import { definite, KvError, messageOf } from '../base/errors.js';
import type { Clock } from '../ports/clock.js';
import type { FoundKey, KeyState } from '../replication/atomic/operation.js';
import { KeyRef } from '../replication/key-ref.js';
import { FROM_NODE } from '../replication/origin.js';
import type { RemotePeer } from '../replication/peer.js';
import { arrayField, type Body, bytesField } from '../wire/body.js';
import type { Change, RetryIdentity } from './atomic/change.js';
import { type ChangeHost, changeOf, type Execution, replyOf } from './change-request.js';
import { KeyStore } from './key-store.js';

/** How long the sender waits for a reply at most, and how long the receiver tries. */
export const FORWARD_TIMEOUT_MS = 500;
/** The answers of a batch are kept for retries up to this size. */
export const BATCH_ANSWERS_BYTES_MAX = 16 * 1024;

export interface ForwardedBatch {
  readonly key: Uint8Array;
  /** Each as in CHANGE. */
  readonly changes: readonly Body[];
  readonly timeoutMs: number;
  /** Retries the batch on this node, after a forwarded attempt with an unknown outcome. */
  retryHere(identity: RetryIdentity): Promise<readonly unknown[]>;
}

export interface Forwarder {
  /** Resolves with an answer for each change, or with undefined if the batch has definitely not run. @throws KvError */
  forward(batch: ForwardedBatch): Promise<readonly unknown[] | undefined>;
}

const keyRef = new KeyRef();

/** The node that operations on this key should be forwarded to, if any. */
export function forwardingTarget(
  { coordinator, hasher }: ChangeHost,
  key: Uint8Array,
): RemotePeer | undefined {
  if (!coordinator.hasContendedKeys) return undefined;
  hasher.hash(key);
  keyRef.set(key, 0, key.length, hasher.hi, hasher.lo);
  return coordinator.betterPlaceOf(keyRef);
}

/** @throws KvError `BAD_REQUEST` */
export function parseBatch(body: Body): Pick<ForwardedBatch, 'key' | 'changes'> {
  const [key, changes] = [bytesField(body, 'key'), arrayField(body, 'changes')];
  if (key === undefined || changes?.every(isMap) !== true) throw definite('BAD_REQUEST', 'malformed CHANGES');
  return { key, changes: changes as readonly Body[] };
}

/** Executes the changes as one atomic operation. Resolves with the reply to CHANGES. @throws KvError */
export async function executeBatch(
  host: ChangeHost,
  key: Uint8Array,
  changes: readonly Body[],
  { budgetMs, identity }: Execution,
): Promise<Body> {
  const store = new KeyStore({ host, origin: FROM_NODE, session: { r: 0, w: 0, budgetMs } });
  const reply = replyOf(await store.change(key, inSequence(changes, host.clock), false, identity), identity);
  const answers = (arrayField(reply, 'answers') ?? []).map((each) => ({
    version: reply.version,
    ...(each as Body),
  }));
  return { ...reply, answers };
}

function isMap(value: unknown): boolean {
  return typeof value === 'object' && value !== null;
}

/** Applies the changes in order. Each gets its own answer or error. */
function inSequence(changes: readonly Body[], clock: Clock): Change<Body> {
  return (found, nowMs) => {
    let state: FoundKey = found;
    let next: KeyState | undefined;
    const answers = changes.map((change): Body => {
      try {
        const done = changeOf(change, clock.wallMs())(state, nowMs);
        if (done.next !== undefined) {
          next = done.next;
          state = { value: next.value, expiryMs: next.expiryMs, version: found.version };
        }
        return done.answer;
      } catch (error) {
        if (!(error instanceof KvError)) throw error;
        return { code: error.code, message: messageOf(error) };
      }
    });
    return { next, answer: { answers } };
  };
}
