/**
 * Adapts the log engine to its disk and its load: how large files get, how much garbage is tolerated, and when writes
 * wait for a merge. A busy store on a roomy disk tolerates garbage, because waiting makes each merge cheaper. An idle
 * store gains nothing by waiting, and a store on a full disk cannot wait.
 */
import type { DiskRoom } from '../../ports/storage-engine.ts';
import type { LogState } from './log-state.ts';
import type { MergeLimits } from './merge-policy.ts';

/** 8 MiB. Files are larger only if the store would otherwise have more than 64 of them. */
const FILE_WORDS_USUAL = 2 * 1024 * 1024;
/** 256 KiB. The store is idle if it has appended less in {@link IDLE_MS}; a node always writes some metadata. */
const LITTLE_WORDS = 64 * 1024;
const IDLE_MS = 5000;

/** The tolerated ratio of garbage to live data. */
const GARBAGE_BUSY = 0.2;
const GARBAGE_IDLE = 0.1;
/** The share of the spare disk space that garbage may take. The rest absorbs writes while merges catch up. */
const SPARE_SHARE = 1 / 4;
/** The share of garbage from which a file is worth copying. */
const WORTH_USUAL = 0.1;
const WORTH_FULL = 0.02;

export interface SizeOptions {
  /** Bounds on the target size of a data file, in words. */
  readonly fileWordsMax: number;
  readonly fileWordsMin: number;
  /** Minimum target size of a log, in words. */
  readonly logWordsMin: number;
  /** The size of a merge's output buffer, in words. */
  readonly bufferWords: number;
  /** Words of garbage that trigger no merge while the store is busy and the disk has room. A small store would be rewritten constantly otherwise. */
  readonly garbageWords: number;
}

export class SpacePlan {
  readonly #state: LogState;
  readonly #sizes: SizeOptions;
  #room: DiskRoom | undefined;
  /** The size of the files when {@link #room} was measured. */
  #measuredWords = 0;
  #isIdle = false;
  #periodStartMs: number | undefined;
  #periodStartWords = 0;

  constructor(state: LogState, sizes: SizeOptions) {
    this.#state = state;
    this.#sizes = sizes;
  }

  onRoom(room: DiskRoom | undefined): void {
    this.#room = room;
    this.#measuredWords = this.#state.files.openWords;
  }

  /** @param appendedWords the total that has been appended to the logs. @returns whether a period has ended. */
  onTick(nowMs: number, appendedWords: number): boolean {
    const isQuiet = appendedWords - this.#periodStartWords < LITTLE_WORDS;
    this.#isIdle &&= isQuiet;
    this.#periodStartMs ??= nowMs;
    if (nowMs - this.#periodStartMs < IDLE_MS) return false;
    this.#isIdle = isQuiet;
    this.#periodStartMs = nowMs;
    this.#periodStartWords = appendedWords;
    return true;
  }

  /** Whether the disk has less free space than the node wants. */
  get isTight(): boolean {
    return this.#spareWords() <= 0;
  }

  /** Whether only the room for a merge is left. */
  get isRoomForMergeOnly(): boolean {
    return this.#room !== undefined && this.#freeWords() < this.#room.mergeBytes / 4;
  }

  /** The size at which the log rotates. */
  logWords(): number {
    return this.#fitDisk(Math.max(this.#sizes.logWordsMin, this.#fileWords()));
  }

  limits(): MergeLimits {
    const { garbageWords } = this.#sizes;
    const spare = this.#spareWords() * SPARE_SHARE;
    const allowed = Math.min(
      garbageWords,
      this.#isIdle ? LITTLE_WORDS : Infinity,
      Math.max(LITTLE_WORDS, spare),
    );
    const ratio = this.#isIdle ? GARBAGE_IDLE : GARBAGE_BUSY;
    return {
      outputMax: this.#fitDisk(this.#fileWords()),
      allowed,
      garbageMax: Math.max(0, Math.min(spare, Math.max(this.#state.files.liveWords * ratio, allowed))),
      worth: spare <= 0 ? WORTH_FULL : WORTH_USUAL,
      free: this.#freeWords(),
    };
  }

  /** Whether to close the active log early, because a merge can reclaim its garbage only then. */
  get shouldRotate(): boolean {
    if (!this.#isIdle && !this.isTight) return false;
    const { garbageMax, outputMax } = this.limits();
    const garbage = this.#state.active?.garbage(Infinity) ?? 0;
    return garbage > Math.max(garbageMax, Math.min(LITTLE_WORDS, outputMax / 2));
  }

  /** File sizes scale with the store, which keeps the garbage and a merge's memory proportional to it. */
  #fileWords(): number {
    const { fileWordsMin, fileWordsMax } = this.#sizes;
    const live = this.#state.files.liveWords;
    return Math.max(fileWordsMin, Math.min(fileWordsMax, live / 8, Math.max(FILE_WORDS_USUAL, live / 64)));
  }

  #fitDisk(words: number): number {
    return Math.min(words, (this.#room?.fileBytes ?? Infinity) / 4);
  }

  /** The last measurement, corrected for what the engine has written and removed since. */
  #freeWords(): number {
    if (this.#room === undefined) return Infinity;
    return this.#room.freeBytes / 4 - (this.#state.files.openWords - this.#measuredWords);
  }

  #spareWords(): number {
    return this.#freeWords() - (this.#room?.wantedBytes ?? 0) / 4;
  }
}
