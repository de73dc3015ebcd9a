/** A plain write that runs as an atomic operation, because its key is contended. */
import { copyBytes } from '../../base/bytes.ts';
import type { KvError } from '../../base/errors.ts';
import type { Operation } from '../../ops/table.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Responder } from '../../replication/peer.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type { Executed, Execution } from './executor.ts';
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
