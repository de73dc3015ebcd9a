/** A plain write that runs as an atomic operation, because its key is contended. */
import { copyBytes } from '../base/bytes.js';
import type { KvError } from '../base/errors.js';
import type { Operation } from '../ops/table.js';
import type { Responder } from '../replication/peer.js';
import type { Executed, Execution } from './executor.js';
import type { Forwarding } from './forwarding.js';

export interface PlainWrite {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** 0 for none. */
  readonly expiryMs: number;
  readonly execution: Execution;
}

/** Key and value are copied. */
export function putAtomically(
  forwarding: Forwarding,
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
  forwarding.write(copyBytes(key), operation, execution).then(
    ({ result, version }: Executed) =>
      responder.onWritten(token, version.time, version.node, (result.before ?? null) !== null),
    (error: KvError) => responder.onError(token, error.code, error.message, error.definite),
  );
}
