/** Sends the steps of a restore, and repeats each until it succeeds or a deadline passes. Every step is safe to repeat. */

import { definite, type ErrorCode, KvError } from '../../src/base/errors.ts';
import type { Parts } from '../../src/client/parts.ts';
import { encodeValue, isCollection } from '../../src/collections/collection.ts';
import { decodePart } from '../../src/collections/parts.ts';
import type { Clock } from '../../src/ports/clock.ts';
import { type BackupRecord, packRecords } from '../../src/wire/backup-records.ts';
import { RECORD_STATES, RESTORE_RPC, type RecordState } from '../../src/wire/requests/backup.ts';
import { type RequestOf, type StepReply, stepOf } from '../../src/wire/requests/client-rpc.ts';
import type { RestorePosition } from '../../src/wire/requests/parts.ts';
import { RESTORE_SETTLE_MS, restoreTimeMax } from '../../src/wire/restore-timing.ts';
import { parse } from '../../src/wire/schema.ts';
import type { CliClient } from '../client.ts';
import { pause } from '../session.ts';
import { backoffMs, isTransient } from '../transfer/retry.ts';

export interface SenderOptions {
  readonly client: Pick<CliClient, 'restoreStep' | 'writeParts'>;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** How long one step may keep failing. */
  readonly retryForMs: number;
}

/** Covers the writes that the marker has stopped allowing. */
export interface Fence {
  /** Their highest version time. */
  readonly time: number;
  /** When they have normally ended (monotonic). */
  readonly atMs: number;
}

type RestoreBody = RequestOf<typeof RESTORE_RPC>;

const NO_VALUE = new Uint8Array(0);

/** Only an operator can remove these causes. */
const NEEDS_OPERATOR: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'NO_SPACE',
  'AUTH_REQUIRED',
  'AUTH_FAILED',
]);

export class StepSender {
  /** The number of repeated requests. */
  resent = 0;
  /** A request had an indeterminate outcome, so a node may still be working on it. */
  hasDoubt = false;
  readonly #options: SenderOptions;

  constructor(options: SenderOptions) {
    this.#options = options;
  }

  /**
   * @param keys each attempt goes to a replica of the next of them, so that a node in trouble is not asked every time.
   * @throws KvError
   */
  async send<Step extends RestoreBody['step']>(
    body: RestoreBody & { readonly step: Step },
    keys: readonly { readonly key: Uint8Array }[] = [],
  ): Promise<StepReply<typeof RESTORE_RPC, Step>> {
    const { client, signal } = this.#options;
    const result = await this.#repeat((attempt) =>
      client.restoreStep(body, { near: keys[(attempt - 1) % keys.length]?.key, signal }),
    );
    const reply = parse(stepOf<typeof RESTORE_RPC, Step>(RESTORE_RPC, body.step).reply, result);
    if (reply === undefined) throw malformedReply();
    return reply;
  }

  /** What a restore would find for each record. Only a hash with field TTLs needs its value for that. */
  async preview(records: readonly BackupRecord[]): Promise<RecordState[]> {
    const bare = records.map(({ key, value, expiryMs }) => ({
      key,
      value: isCollection(value) && value.fieldState !== undefined ? value : NO_VALUE,
      expiryMs,
    }));
    const { states } = await this.send({ step: 'preview', records: packRecords(bare) }, records);
    if (states.length !== records.length || states.some((state) => state >= RECORD_STATES.length))
      throw malformedReply();
    return Array.from(states, (state) => RECORD_STATES[state]!);
  }

  /**
   * Uploads the collection whose first part this is. Resolves with false if it has expired, or if `ifAbsent` is set and the key exists.
   * @param parts is called again for each attempt.
   */
  async upload(
    { key, value, expiryMs }: BackupRecord,
    { ifAbsent, ...restore }: RestorePosition & { readonly ifAbsent: boolean },
    parts: () => Parts,
  ): Promise<boolean> {
    const { client, signal } = this.#options;
    const { type, hasTtls } = decodePart(encodeValue(value));
    const options = {
      restore,
      signal,
      ...(ifAbsent && { if: 'absent' as const }),
      ...(hasTtls && { fieldTtls: true }),
      ...(expiryMs !== 0 && { expiresAtMs: expiryMs }),
    };
    return (await this.#repeat(() => client.writeParts(key, type, parts(), options))) !== null;
  }

  async newFence(): Promise<Fence> {
    const { version } = await this.send({ step: 'inspect' });
    return { time: restoreTimeMax(version[0]), atMs: this.#options.clock.monotonicMs() + RESTORE_SETTLE_MS };
  }

  /** Makes every later write win over those that the fence covers. The wait keeps versions from running ahead of the wall clocks. */
  async pass(fence: Fence | undefined): Promise<void> {
    if (fence === undefined) return;
    const { time, atMs } = fence;
    const { clock, signal } = this.#options;
    if (atMs > clock.monotonicMs()) await pause(clock, atMs - clock.monotonicMs(), signal);
    await this.send({ step: 'clock', time });
  }

  async #repeat<T>(send: (attempt: number) => Promise<T>): Promise<T> {
    const { clock, signal, retryForMs } = this.#options;
    let deadlineMs: number | undefined;
    for (let attempt = 1; ; attempt++) {
      try {
        return await send(attempt);
      } catch (error) {
        if (!(error instanceof KvError)) throw error;
        if (!error.definite) this.hasDoubt = true;
        deadlineMs ??= clock.monotonicMs() + retryForMs;
        if (!isTransient(error) || NEEDS_OPERATOR.has(error.code) || clock.monotonicMs() >= deadlineMs)
          throw error;
        this.resent++;
        await pause(clock, backoffMs(attempt), signal);
      }
    }
  }
}

export function malformedReply(): KvError {
  return definite('PROTOCOL', 'malformed reply to RESTORE');
}
