/** Several operations on one key as a single atomic operation: a Redis transaction, a pipeline's batch, or forwarded writes. */

import { definite, KvError } from '../base/errors.ts';
import { currentMeter } from '../base/work-meter.ts';
import { PagesMissing } from '../collections/tree/page-source.ts';
import { arrayField, type Body, integerField } from '../wire/body.ts';
import type { KeyEvent } from './key-events.ts';
import { copiedBytesOf, type FoundKey, fillsProposal, KeyView } from './key-view.ts';
import { hasVersion, isVersionPair, type VersionPair } from './keys.ts';
import type { CompositeOperation, Outcome } from './operation-type.ts';

/** Bounds the memory of one sequence or transaction: its results and intermediate values together. */
export const SEQUENCE_BYTES_MAX = 256 * 1024 * 1024;
export const TOO_MUCH_COPIED = `the transaction copies more than ${SEQUENCE_BYTES_MAX} bytes; split it`;

/** The state of a key at WATCH. The sequence runs only if the key has not been written since. */
export type Watch = {
  /** The version of the key's record, which may be a tombstone; [0, 0] for no record. */
  readonly if: VersionPair;
  /** Only if the key was absent: a version time below that of any later write. */
  readonly absentSince?: number | undefined;
};

export type SequenceArgs = {
  /** Each is validated just before it runs, so that a malformed operation does not fail the others. */
  readonly operations: readonly Body[];
  /** This field and the next are those of a {@link Watch}. */
  readonly if?: VersionPair | undefined;
  readonly absentSince?: number | undefined;
  /** The sequence may end early. It does before the operation that would exceed this total of results, or a limit. */
  readonly answerBytesMax?: number | undefined;
  /** An operation's own `TOO_LARGE` ends the sequence early, or else fails it, so that its caller can try a transaction. */
  readonly stopsAtLimit?: boolean | undefined;
};

/** For each operation that ran, its result, or the `code` and `message` of its error. Null if the watched key has changed. */
export type SequenceResult = { readonly answers: readonly Body[] | null };

/** @param run validates and applies one operation of the table. */
export function sequenceOf(
  run: (body: Body, found: FoundKey, nowMs: number, listsEvents: boolean) => Outcome<Body>,
): CompositeOperation<SequenceArgs, SequenceResult> {
  const attempt = (
    body: Body,
    found: FoundKey,
    nowMs: number,
    missing: PagesMissing[],
    listsEvents: boolean,
  ): Outcome<Body> => {
    try {
      return run(body, found, nowMs, listsEvents);
    } catch (error) {
      if (error instanceof KvError) return { result: { code: error.code, message: error.message } };
      if (!(error instanceof PagesMissing)) throw error;
      // The run is void, but goes on, so that one load serves all operations.
      missing.push(error);
      return { result: {} };
    }
  };
  return {
    access: 'write',
    parse(body) {
      const operations = arrayField(body, 'operations');
      if (!areMaps(operations) || !(body.if === undefined || isVersionPair(body.if)))
        throw definite('BAD_REQUEST', 'malformed sequence');
      return {
        operations,
        if: body.if,
        absentSince: integerField(body, 'absentSince', 0, Number.MAX_SAFE_INTEGER),
        answerBytesMax: integerField(body, 'answerBytesMax', 0, SEQUENCE_BYTES_MAX),
        stopsAtLimit: body.stopsAtLimit === true || undefined,
      };
    },
    apply(
      { operations, if: version, absentSince, answerBytesMax, stopsAtLimit },
      found,
      nowMs,
      listsEvents = false,
    ) {
      if (version !== undefined && !isUnchanged(found, { if: version, absentSince }))
        return { result: { answers: null } };
      const view = new KeyView(found);
      const answers: Body[] = [];
      const missing: PagesMissing[] = [];
      const allEvents: KeyEvent[] | undefined = listsEvents ? [] : undefined;
      let [answerBytes, copiedBytes] = [0, 0];
      const meter = currentMeter();
      let stepsBeforeMiss = 0;
      for (const operation of operations) {
        // A transaction repeats this work after every load, so it must find many pages however late it lacks the first.
        if (answerBytesMax === undefined && missing.length === 0) stepsBeforeMiss = meter?.steps ?? 0;
        const { next, result, events } = attempt(operation, view.found, nowMs, missing, listsEvents);
        const mayEndEarly = answerBytesMax !== undefined || missing.length > 0;
        if (meter?.isExhausted === true) {
          if (!mayEndEarly || meter.allowance.kind !== 'whole') meter.exhaust();
          // The earlier operations count. This one fails only if it also exceeds the limit alone.
          meter.isExhausted = false;
          break;
        }
        // A reply in pieces needs a read of its own. Only a sequence that may end early has such operations.
        if (result.rest !== undefined) break;
        if (stopsAtLimit === true && result.code === 'TOO_LARGE') {
          if (mayEndEarly) break;
          throw definite('TOO_LARGE', String(result.message));
        }
        answerBytes += encodedBytesMax(result);
        copiedBytes += copiedBytesOf(next);
        const isTooMuch = answerBytes + copiedBytes > SEQUENCE_BYTES_MAX;
        if (mayEndEarly && (isTooMuch || answerBytes > (answerBytesMax ?? SEQUENCE_BYTES_MAX))) break;
        if (isTooMuch) throw definite('TOO_LARGE', TOO_MUCH_COPIED);
        view.write(next);
        answers.push(result);
        if (events !== undefined) for (const event of events) allEvents!.push(event);
        if (answerBytesMax !== undefined && fillsProposal(next)) break;
        if (mayEndEarly && meter !== undefined && meter.steps - stepsBeforeMiss >= meter.allowance.batchSteps)
          break;
      }
      if (missing.length > 0) throw PagesMissing.merge(missing);
      return { next: view.changed, result: { answers }, events: allEvents };
    },
  };
}

/**
 * Versions at or below the GC watermark prove nothing about an absent key: a later tombstone may have been collected,
 * and so may the watched one. Such a key is unchanged if the watermark has not passed the start of the watch, because
 * any later write would still have its record.
 *
 * WATCH sets `absentSince` to the version time of half a grace period earlier. This assumes that no write takes effect
 * with a version older than that.
 */
export function isUnchanged(found: FoundKey, { if: version, absentSince }: Watch): boolean {
  const { watermark } = found;
  if (absentSince === undefined || watermark === undefined) return hasVersion(found, version);
  const areCollectable = Math.max(found.version.time, version[0]) <= watermark;
  return areCollectable ? watermark <= absentSince : hasVersion(found, version);
}

export function areMaps(items: readonly unknown[] | undefined): items is readonly Body[] {
  return items?.every((item) => typeof item === 'object' && item !== null) === true;
}

/** An upper bound on the MessagePack size of an operation or a result, if its text is ASCII. Far cheaper than encoding it. */
export function encodedBytesMax(value: unknown): number {
  if (typeof value === 'string' || value instanceof Uint8Array)
    return value.length + (value.length < 256 ? 2 : 5);
  if (typeof value !== 'object' || value === null) return typeof value === 'number' ? 9 : 1;
  let bytes = 5;
  if (Array.isArray(value)) for (const item of value) bytes += encodedBytesMax(item);
  else for (const name in value) bytes += name.length + 1 + encodedBytesMax((value as Body)[name]);
  return bytes;
}
