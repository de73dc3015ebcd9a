/**
 * The positions that this node's log has reached, per run. It is the basis of rollback detection; see
 * `src/docs/repair.md`.
 *
 * A data directory restored from a backup or snapshot looks like that of a killed node, although later acknowledged
 * writes are missing. So the node counts steps in its log and reports each to its witnesses
 * (`background/rollback-detection.ts`). If one remembers a step that is not in this history, the data was rolled
 * back.
 *
 * A power loss is detected separately and starts its own recovery. The history skips the steps that it may have lost, so
 * that it is not mistaken for a rollback.
 */

import { arrayField, decodeBody, encodeBody, integerField } from '../../wire/body.ts';
import { peerRpc } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';

/** One step of one run. */
export interface LogPosition {
  readonly run: string;
  /** Keeps increasing across runs. */
  readonly step: number;
}

export const logPosition: s.Schema<LogPosition> = s.map({ run: s.string, step: s.integer(1) });

/** A position as a witness stores it. */
export interface WitnessedPosition extends LogPosition {
  readonly identity: string;
}

export const witnessedPosition: s.Schema<WitnessedPosition> = s.map({
  identity: s.string,
  run: s.string,
  step: s.integer(1),
});

export const ROLLBACK_MESSAGE =
  'rollback detected: the data directory is an old copy and lacks acknowledged writes';

/** A member reports its log position. */
export const REMEMBER = peerRpc('REMEMBER', 0x6b, { request: logPosition, reply: s.empty });

/** The steps that may not have been fsynced under `everysec`. */
export const UNSYNCED_STEPS = 3;
/** More steps than any run can reach. */
export const ANY_STEPS = 1_000_000_000;
/** The steps of older runs are assumed to be present. */
const RUNS_MAX = 32;

export class LogHistory {
  readonly run: string;
  /** The last step of each run, oldest first. The current run is last. */
  readonly #runs = new Map<string, number>();
  /** Steps up to this one count as present: they are in the log, or their writes are being recovered. */
  #since = 0;
  #step = 0;

  /**
   * @param stored the history stored by earlier runs.
   * @param run the id of this run.
   * @param explained how many further steps of the last run may be missing because of a known loss. A later run is never explained.
   */
  constructor(stored: Uint8Array | undefined, run: string, explained: number) {
    this.run = run;
    const found = stored === undefined ? {} : (decodeBody(stored) ?? {});
    this.#since = integerField(found, 'since', 0, Number.MAX_SAFE_INTEGER) ?? 0;
    this.#step = this.#since;
    for (const entry of arrayField(found, 'runs') ?? []) {
      const known = s.parse(logPosition, entry);
      if (known === undefined) continue;
      this.#runs.set(known.run, known.step);
      this.#step = known.step;
    }
    const last = [...this.#runs.keys()].at(-1);
    this.#step += explained;
    if (last !== undefined) this.#runs.set(last, this.#step);
    this.advance();
  }

  get step(): number {
    return this.#step;
  }

  /** Call before storing the next step. */
  advance(): void {
    this.#runs.set(this.run, ++this.#step);
    for (const [run, step] of this.#runs) {
      if (this.#runs.size <= RUNS_MAX) return;
      this.#runs.delete(run);
      this.#since = step;
    }
  }

  has({ run, step }: LogPosition): boolean {
    return step <= this.#since || step <= (this.#runs.get(run) ?? 0);
  }

  /** Treats all steps up to this position as present, because their recovery has begun. */
  skipTo({ step }: LogPosition): void {
    this.#step = Math.max(step, this.#step);
    this.#since = this.#step;
    this.#runs.clear();
    this.advance();
  }

  encode(): Uint8Array {
    return encodeBody({ since: this.#since, runs: [...this.#runs].map(([run, step]) => ({ run, step })) });
  }
}
