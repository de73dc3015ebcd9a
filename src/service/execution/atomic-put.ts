/** A plain write that runs as an atomic operation, because its key is contended. */
import { copyBytes } from '../../base/bytes.ts';
import { hasReason, type KvError } from '../../base/errors.ts';
import type { Operation } from '../../ops/table.ts';
import type { Responder } from '../../replication/peer.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type { Executed, Execution, Executor } from './executor.ts';
import type { Forwarding } from './forwarding.ts';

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
  { clock, coordinator }: Pick<Executor, 'clock' | 'coordinator'>,
  { key, value, expiryMs, execution }: PlainWrite,
  responder: Responder,
  token: number,
): void {
  const wantsVersion = execution.wantsVersion === true;
  const copy = copyBytes(value);
  const operation: Operation = {
    op: 'set',
    value: copy,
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
      // Only a plain write can replace a record that is corrupt on most replicas.
      if (error.definite && hasReason(error, 'corruptRecord'))
        return coordinator.put(own, copy, 0, copy.length, expiryMs, 0, execution.timeoutMs, responder, token);
      onElapsed();
      responder.onError(token, error.code, error.message, error.definite);
    },
  );
}
