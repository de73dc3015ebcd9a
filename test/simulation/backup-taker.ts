/**
 * Takes backups through random nodes during a run. It reads each one slowly, so that faults and moves overlap it.
 * In most runs it follows the cluster, and each moment goes to the checkers as a backup of its own.
 */

import { SeededRandom } from '../../src/base/seeded-random.ts';
import type { NodeOptions } from '../../src/node/options.ts';
import { pause } from '../../src/ports/pause.ts';
import type { Body } from '../../src/wire/body.ts';
import { type Answer, brief } from '../support/frame-client.ts';
import { BackupReader, type Begun } from './backup-reader.ts';
import { BackupState } from './backup-state.ts';
import type { TakenBackup } from './checkers/backups.ts';
import type { SimulationOptions } from './options.ts';
import type { WorkloadContext } from './workload.ts';

const FOLLOWER = 'follower';
/** About 40 notes. */
const TINY_NOTES_BYTES = 3000;
/** One in so many cuts of a follower has each of these fates. */
const ONE_IN = { 'is a needless full backup': 16, 'is not due': 8, 'is dropped': 8, 'is not ended': 24 };
/** After the faults, the follower must find the cluster unchanged within this. */
const IDLE_MS = 60_000;
const RETRY_MS = 500;

function follows({ follows, seed, upgrade, backupEveryMs }: SimulationOptions): boolean {
  return backupEveryMs > 0 && (follows ?? (seed % 4 !== 0 && upgrade !== true));
}

export function backupOptionsOf(options: SimulationOptions): Partial<NodeOptions> {
  return follows(options) && options.seed % 7 === 0 ? { notesBytesMax: TINY_NOTES_BYTES } : {};
}

/** What became of one request for a cut. */
type Outcome = Answer | 'unchanged' | 'waiting' | 'gap';

export class BackupTaker {
  readonly taken: TakenBackup[] = [];
  readonly #context: WorkloadContext;
  readonly #random: SeededRandom;
  readonly #reader: BackupReader;
  readonly #counts = new Map<string, number>();
  readonly #problems: string[] = [];
  /** The follower's last moment; undefined while it needs a full backup. */
  #saved: { readonly moment: string; readonly state: BackupState } | undefined;
  /** The faults are over, so the follower neither dawdles nor fails. */
  #isCalm = false;

  constructor(context: WorkloadContext) {
    this.#context = context;
    this.#random = new SeededRandom(context.options.seed + 17);
    this.#reader = new BackupReader(context.cluster);
  }

  /** Evidence that following has tested something. */
  get activity(): ReadonlyMap<string, number> {
    const { trees } = this.#reader;
    return trees === 0 ? this.#counts : new Map(this.#counts).set('trees', trees);
  }

  /** Resolves when the clients' time is over and the last backup has ended. */
  async run(): Promise<void> {
    const { endMs, options } = this.#context;
    while (options.backupEveryMs > 0) {
      await this.#pause();
      if (this.#now >= endMs) return;
      await (follows(options) ? this.#follow() : this.#takeFull(new BackupState()));
    }
  }

  /**
   * Call it while no client writes. The follower must find the cluster unchanged, and its last moment must equal a full backup.
   * @returns all problems of the run that the checkers of histories cannot see.
   */
  async finish(): Promise<string[]> {
    if (!follows(this.#context.options)) return this.#problems;
    this.#isCalm = true;
    let last: Outcome = 'waiting';
    for (const endMs = this.#now + IDLE_MS; this.#now < endMs;) {
      last = await this.#follow();
      const full = new BackupState();
      // A key may expire meanwhile, so the cluster must be unchanged afterwards too.
      if (last === 'unchanged' && isResult(await this.#takeFull(full))) {
        if ((await this.#follow()) !== 'unchanged') continue;
        const keys = full.differingKeys(this.#saved!.state);
        return [
          ...this.#problems,
          ...keys.map((key) => `the last moment and a full backup differ in ${key}`),
        ];
      }
      await pause(this.#context.cluster.clock, RETRY_MS);
    }
    return [...this.#problems, `an idle cluster is not found unchanged in ${IDLE_MS} ms: ${textOf(last)}`];
  }

  async #follow(): Promise<Outcome> {
    const saved = this.#saved;
    if (saved === undefined || this.#happens('is a needless full backup'))
      return this.#takeFull(new BackupState(), FOLLOWER);
    const request = { op: 'increment', follower: FOLLOWER, since: saved.moment };
    const isDue = !this.#happens('is not due');
    const outcome = await this.#take({ ...request, isDue }, new BackupState(saved.state));
    if (outcome === 'gap') this.#saved = undefined;
    return outcome;
  }

  #takeFull(state: BackupState, follower?: string): Promise<Outcome> {
    return this.#take({ op: 'begin', fieldOrder: true, ...(follower !== undefined && { follower }) }, state);
  }

  async #take(request: Body, state: BackupState): Promise<Outcome> {
    const { cluster, history, transcript, keys } = this.#context;
    const node = cluster.names[this.#random.below(cluster.names.length)]!;
    const kind = request.op === 'begin' ? 'backup' : 'moment';
    const calledAt = this.#now;
    const begun = await this.#reader.call(node, request);
    const cut = { by: `${kind}@${node}`, calledAt, begunAt: this.#now };
    let outcome: Outcome = begun;
    if (begun.kind === 'result') {
      const { backup } = begun.body;
      outcome =
        backup === undefined
          ? (begun.body.outcome as Outcome)
          : await this.#read({ node, backup }, request, state);
    }
    if (outcome === 'unchanged' || isResult(outcome))
      this.taken.push({ ...cut, entries: state.entries(keys) });
    this.#problems.push(...state.repeated.map((key) => `${cut.by} lists ${key} twice`));
    if (typeof outcome === 'string') this.#count(outcome === 'gap' ? 'gaps' : outcome);
    history.count(kind, typeof outcome === 'string' ? begun : outcome, this.#now);
    transcript.tell(`op@${node}`, `${kind} from ${calledAt.toFixed(1)} ms → ${textOf(outcome)}`);
    return outcome;
  }

  /** Reads a cut and ends it. A follower may be killed before it has saved the cut, or before it has said so. */
  async #read(begun: Begun, request: Body, state: BackupState): Promise<Answer> {
    const { node, backup } = begun;
    const isFull = request.op === 'begin';
    await this.#pause();
    const answer = await (isFull
      ? this.#reader.readFull(begun, state, () => this.#pause())
      : this.#reader.readIncrement(begun, state));
    const isComplete = answer.kind === 'result';
    let moment: string | undefined;
    if (isComplete && request.follower !== undefined) {
      if (this.#happens('is dropped')) {
        this.#count('dropped');
        return answer;
      }
      moment = `moment ${this.taken.length}`;
      this.#saved = { moment, state };
      this.#count(isFull ? 'full' : 'moments');
      if (this.#happens('is not ended')) return answer;
    }
    await this.#reader.call(node, { op: 'end', backup, isComplete, ...(moment !== undefined && { moment }) });
    return answer;
  }

  #happens(fate: keyof typeof ONE_IN): boolean {
    return !this.#isCalm && this.#random.below(ONE_IN[fate]) === 0;
  }

  #count(what: string): void {
    this.#counts.set(what, (this.#counts.get(what) ?? 0) + 1);
  }

  async #pause(): Promise<void> {
    const { cluster, options } = this.#context;
    if (!this.#isCalm) await pause(cluster.clock, (this.#random.next() * options.backupEveryMs) / 2);
  }

  get #now(): number {
    return this.#context.cluster.clock.monotonicMs();
  }
}

function isResult(outcome: Outcome): boolean {
  return typeof outcome !== 'string' && outcome.kind === 'result';
}

function textOf(outcome: Outcome): string {
  if (typeof outcome === 'string') return outcome;
  return outcome.kind === 'error' ? `${brief(outcome)} ${outcome.message}` : 'done';
}
