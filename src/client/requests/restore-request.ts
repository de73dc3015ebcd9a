/** The request for one step of a restore. `kvcli restore` chooses the steps (`wire/CLIENTS.md`). */
import type { Body } from '../../wire/body.ts';
import { RESTORE } from '../../wire/message-type.ts';
import { RESTORE_SETTLE_MS } from '../../wire/restore-timing.ts';
import { signalOf } from '../options/options.ts';
import { Request } from '../transport/request.ts';
import { readResult } from './replies.ts';

export interface RestoreStepOptions {
  /** The request goes to a replica of this key, which spreads a restore over the nodes. */
  readonly near?: Uint8Array | undefined;
  readonly signal?: AbortSignal;
}

/** A node replies within the settling time. The rest is for sending a large record. */
const TIMEOUT_MS = 2 * RESTORE_SETTLE_MS;

export function restoreRequest(body: Body, options: RestoreStepOptions): Request {
  const request = new Request(RESTORE, options.near, readResult, TIMEOUT_MS, signalOf(options));
  request.body = body;
  return request;
}
