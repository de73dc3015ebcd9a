/** A plain write that runs as an atomic operation, because its key is contended. */
import { copyBytes } from '../../base/bytes.js';
import type { KvError } from '../../base/errors.js';
import type { Operation } from '../../ops/table.js';
import type { Clock } from '../../ports/clock.js';
import type { Responder } from '../../replication/peer.js';
import type { KeyRef } from '../../ring/key-ref.js';
import type { Executed, Execution } from './executor.js';
import type { Forwarding } from './forwarding.js';

export interface PlainWrite {
  readonly key: KeyRef;
  readonly value: Uint8Array;
  /** 0 for none. */
  readonly expiryMs: number;
  readonly execution: Execution;
}

/** Key and value are copied. */
export function putAtomically(
  forwarding: Forwarding,
  clock: Clock,
  { key, value, expiryMs, execution }: PlainWrite,
  responder: Responder,
  token: number,
): void {
  const wantsVersion = execution.wantsVersion === true;
  const operation: Operation = {
    op: 'set',
    value: copyBytes(value),
    expiry: expiryMs || undefined,
    get: wantsVersion,
    ...(wantsVersion && { anyType: true, contentsMax: 0 }),
  };
  const [own, startMs] = [key.copy(), clock.monotonicMs()];
  const onElapsed = () => responder.onElapsed?.(clock.monotonicMs() - startMs, 'set', own);
  forwarding.write(own.key(), operation, execution).then(
    ({ result, version }: Executed) => {
      onElapsed();
      responder.onWritten(token, version.time, version.node, (result.before ?? null) !== null);
    },
    (error: KvError) => {
      onElapsed();
      responder.onError(token, error.code, error.message, error.definite);
    },
  );
}
