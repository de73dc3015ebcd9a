/** Writes that their caller can revoke after an indeterminate outcome (`docs/migration.md`). */
import type { Value } from '../../collections/collection.ts';
import { NO_VERSION, type Version } from '../../version/version.ts';
import type { RequestId } from '../../wire/request-id.ts';
import type { ReplaceOptions } from '../options/options.ts';
import type { IdTrace, Request } from '../transport/request.ts';
import {
  type AtomicTarget,
  readDone,
  removeRequest,
  replaceRequest,
  setCollectionRequest,
} from './atomic-requests.ts';

export interface RevocableOptions extends ReplaceOptions {
  readonly if?: 'absent' | Version;
}

/** Its result is whether the condition held. @param value null deletes the key. */
export function revocableRequest(
  target: AtomicTarget & { readonly options: RevocableOptions },
  value: Value | null,
  trace: IdTrace,
): Request {
  const { if: given, ...options }: RevocableOptions = target.options;
  const condition = given ?? 'always';
  let request: Request;
  if (value === null) request = removeRequest({ ...target, options }, condition, readDone);
  else if (value instanceof Uint8Array)
    request = replaceRequest({ ...target, options }, value, condition, readDone);
  else request = setCollectionRequest(target, value.encode(), readDone);
  request.trace = trace;
  return request;
}

/** A write whose condition never holds. It goes out as a retry, so the node still commits a receipt for it. */
export function revocationRequest(target: AtomicTarget, trace: IdTrace): Request {
  const options = { ...target.options, if: NO_VERSION };
  return revocableRequest({ ...target, options }, new Uint8Array(0), trace);
}

/** The lowest stamp that revokes a write. */
export function revokingStamp({ id, timeMax }: IdTrace): number {
  return timeMax === undefined ? (id?.stamp ?? 0) : timeMax + 1;
}

/**
 * Whether the receipt of `later` makes nodes refuse `earlier` for ever: first as acknowledged, and once that receipt is dropped,
 * by the horizons that its stamp leaves. A bounded write loses to the record with the receipt, whose time is at least the stamp.
 */
export function revokes(later: RequestId, earlier: IdTrace): boolean {
  const { id, timeMax } = earlier;
  const acknowledges = later.client === id?.client && later.acknowledged > id.sequence;
  return (acknowledges || timeMax !== undefined) && later.isRetry && later.stamp >= revokingStamp(earlier);
}
