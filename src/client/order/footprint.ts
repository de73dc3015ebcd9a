/** What a request touches, as the order of calls sees it. All keys are user keys. */
import { compareBytes } from '../../base/bytes.ts';
import { BLOCK, CHANGE, COMMAND, EVAL, GET, SET, TRANSACT } from '../../wire/message-type.ts';
import { commandKeyIndexes } from '../requests/command-request.ts';
import { keysOfStep, type Step } from '../requests/transaction-requests.ts';
import type { Request } from '../transport/request.ts';
import type { WaveKind } from '../transport/wave.ts';

type Keys = readonly Uint8Array[];

/** The kind of a request on one key. */
export function kindOf({ type, body, isReadOnly, trace }: Request): WaveKind {
  if (type === GET || isReadOnly) return 'read';
  if (type === SET && trace === undefined) return 'set';
  if (type === CHANGE) return body!.op === 'increment' ? 'increment' : 'atomic';
  return type === EVAL ? 'script' : 'alone';
}

export function keysOf({ type, key, body }: Request): Keys {
  if (type === EVAL) return body!.keys as Keys;
  if (type === COMMAND || type === BLOCK) {
    const args = body!.args as Keys;
    return commandKeyIndexes(body!.command as string, args).map((i) => args[i]!);
  }
  if (type !== TRANSACT) return [key];
  const steps = [body!.preview, body!.conditions, body!.operations].flatMap((list) => (list ?? []) as Step[]);
  return steps.filter((step) => (step.key ?? step.command) !== undefined).flatMap(keysOfStep);
}

/** Whether a key is within the bounds of a listing or a scan. A request without bounds covers every key. */
export function covers({ body }: Request, key: Uint8Array): boolean {
  const { prefix, from, to } = body as Partial<Record<string, Uint8Array>>;
  if (prefix !== undefined && compareBytes(key.subarray(0, prefix.length), prefix) !== 0) return false;
  return (
    (from === undefined || compareBytes(key, from) >= 0) && (to === undefined || compareBytes(key, to) < 0)
  );
}
