/**
 * The directory of a continuous backup (`../FORMAT.md`), as it was at one listing. The names alone say which moments exist and which
 * files each needs. A file's header is checked against its name when the file is opened.
 */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { fileError } from '../../system-error.ts';
import { UsageError } from '../../usage-error.ts';
import { type BackupHeader, type ChainLink, INCREMENT_VERSION } from '../layout.ts';
import { DamagedBackup, type OpenBackup, openBackup } from '../reader.ts';

export interface ChainFile {
  readonly name: string;
  readonly sequence: number;
  readonly atMs: number;
  /** `first` is the empty marker that retention leaves at the oldest moment that it keeps. */
  readonly kind: 'full' | 'increment' | 'first';
}

/** A state of the cluster. It has an increment, a full backup, or both. */
export interface Moment {
  readonly sequence: number;
  readonly atMs: number;
  readonly files: readonly ChainFile[];
}

/** A full backup, and the increments that follow it without a hole. `moments` starts with that of the full backup. */
export interface Span {
  readonly full: ChainFile;
  readonly moments: readonly Moment[];
}

export type LinkedHeader = BackupHeader & { readonly chain: ChainLink };
export type OpenFile = OpenBackup & { readonly header: LinkedHeader };

const SEQUENCE_DIGITS = 10;
const NAME = /^(\d{10})-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d\.\d{3})Z\.(full|increment|first)$/;

/** For example `0000000042-20300304T140200.120Z.increment`. */
export function chainFile(sequence: number, atMs: number, kind: ChainFile['kind']): ChainFile {
  const name = `${sequenceText(sequence)}-${timeText(atMs).replace(/[-:]/g, '')}.${kind}`;
  return { name, sequence, atMs, kind };
}

/** Undefined for a stray file. */
export function parseName(name: string): ChainFile | undefined {
  const [, sequence, year, month, day, hour, minute, second, kind] = NAME.exec(name) ?? [];
  const atMs = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
  if (kind === undefined || Number.isNaN(atMs)) return undefined;
  return { name, sequence: Number(sequence), atMs, kind: kind as ChainFile['kind'] };
}

export function timeText(atMs: number): string {
  return new Date(atMs).toISOString();
}

/** The option of `kvcli restore` that chooses the moment of this time. */
export function atOption(atMs: number): string {
  return `--at ${timeText(atMs + 1)}`;
}

export function fileOf({ files }: Moment, wanted: ChainFile['kind']): ChainFile | undefined {
  return files.find(({ kind }) => kind === wanted);
}

/** The file from which a restore reads the moment. */
export function mainFileOf(moment: Moment): ChainFile {
  return fileOf(moment, 'full') ?? moment.files[0]!;
}

export class Chain {
  readonly path: string;
  /** In order, with the markers. */
  readonly files: readonly ChainFile[];
  /** In order. */
  readonly moments: readonly Moment[];
  /** Retention has begun to delete the moments before this one. */
  readonly firstKept: number;
  readonly #key: string | undefined;
  readonly #bySequence: ReadonlyMap<number, Moment>;

  private constructor(path: string, key: string | undefined, files: readonly ChainFile[]) {
    this.path = path;
    this.#key = key;
    this.files = files;
    const groups = Map.groupBy(
      files.filter(({ kind }) => kind !== 'first'),
      ({ sequence }) => sequence,
    );
    this.moments = Array.from(groups, ([sequence, files]) => ({ sequence, atMs: files[0]!.atMs, files }));
    this.#bySequence = new Map(this.moments.map((moment) => [moment.sequence, moment]));
    this.firstKept = files.findLast(({ kind }) => kind === 'first')?.sequence ?? 0;
  }

  /** @throws UsageError */
  static async list(path: string, key: string | undefined): Promise<Chain> {
    const names = await readdir(path).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOTDIR') throw fileError('read', path, error);
      throw new UsageError(`${path} is a file; give the directory of "kvcli backup --follow"`);
    });
    return new Chain(
      path,
      key,
      names.sort().flatMap((name) => parseName(name) ?? []),
    );
  }

  /** Like {@link list}, but refuses a directory without a moment. */
  static async open(path: string, key: string | undefined): Promise<Chain> {
    const chain = await Chain.list(path, key);
    if (chain.moments.length > 0) return chain;
    throw new UsageError(`${path} holds no continuous backup`, {
      advice:
        'give the directory of "kvcli backup --follow" once its first full backup is complete, or a backup file',
    });
  }

  relist(): Promise<Chain> {
    return Chain.list(this.path, this.#key);
  }

  /** The moments that can be restored. */
  get spans(): Span[] {
    const spans: { full: ChainFile; moments: Moment[] }[] = [];
    for (const moment of this.moments) {
      const [full, moments] = [fileOf(moment, 'full'), spans.at(-1)?.moments];
      if (full !== undefined) spans.push({ full, moments: [moment] });
      else if (moments?.at(-1)?.sequence === moment.sequence - 1) moments.push(moment);
    }
    return spans;
  }

  /** The files that the names show to be missing or doubled, apart from those that retention deletes. */
  get problems(): DamagedBackup[] {
    const problems: DamagedBackup[] = [];
    const kept = this.moments.filter(({ sequence }) => sequence >= this.firstKept);
    let next = this.firstKept || kept[0]?.sequence || 0;
    for (const [i, moment] of kept.entries()) {
      if (moment.sequence > next) problems.push(this.missing(next, moment.sequence - 1));
      else if (i === 0 && fileOf(moment, 'full') === undefined)
        problems.push(
          new DamagedBackup(`${this.path} lacks the full backup before ${moment.files[0]!.name}`),
        );
      if (isDoubled(moment)) problems.push(this.#doubled(moment));
      next = moment.sequence + 1;
    }
    return problems;
  }

  momentAt(sequence: number): Moment | undefined {
    return this.#bySequence.get(sequence);
  }

  /** The last moment before a time. A clock may have stepped back, so no moment counts that follows one at or after that time. */
  momentBefore(timeMs: number): Moment | undefined {
    const end = this.moments.findIndex(({ atMs }) => atMs >= timeMs);
    return end < 0 ? this.moments.at(-1) : this.moments[end - 1];
  }

  /** The files that a moment needs, from its own back to a full backup. @throws DamagedBackup */
  filesOf({ sequence }: Moment): ChainFile[] {
    const files: ChainFile[] = [];
    for (let at = sequence; files.at(-1)?.kind !== 'full'; at--) {
      const moment = this.momentAt(at);
      if (moment === undefined) throw this.missing(at);
      if (isDoubled(moment)) throw this.#doubled(moment);
      files.push(mainFileOf(moment));
    }
    return files;
  }

  /** The caller must close the result. @throws UsageError */
  async openFile(file: ChainFile): Promise<OpenFile> {
    const backup = await openBackup(this.pathOf(file), this.#key);
    const { chain, takenAtMs, formatVersion } = backup.header;
    const kind = formatVersion === INCREMENT_VERSION ? 'increment' : 'full';
    const written = chain && chainFile(chain.sequence, takenAtMs, kind).name;
    if (written === file.name) return backup as OpenFile;
    backup.close();
    const cause = written === undefined ? 'is not part of a continuous backup' : `was written as ${written}`;
    throw new DamagedBackup(`${this.pathOf(file)} ${cause}; copy the right file again`);
  }

  async headerOf(file: ChainFile): Promise<LinkedHeader> {
    const backup = await this.openFile(file);
    backup.close();
    return backup.header;
  }

  /** Reads a whole file. `onBlock` may throw to stop. @throws UsageError */
  async verifyFile(file: ChainFile, onBlock: () => void): Promise<{ header: LinkedHeader; bytes: number }> {
    const backup = await this.openFile(file);
    try {
      for await (const _block of backup.contents()) onBlock();
      return { header: backup.header, bytes: backup.doneBytes };
    } finally {
      backup.close();
    }
  }

  /** @param later of the same moment or the next. @throws DamagedBackup unless one follower wrote the two in this order. */
  requireLinked(earlier: LinkedHeader, later: LinkedHeader): void {
    const { follower, sequence, moment, previous } = later.chain;
    const expected = sequence === earlier.chain.sequence ? moment : previous;
    // A full backup names no previous moment if the follower could not read that file.
    if (follower === earlier.chain.follower && (expected ?? earlier.chain.moment) === earlier.chain.moment)
      return;
    const names = [...new Set([earlier.chain.sequence, sequence])].map((each) => `${sequenceText(each)}-*`);
    throw new DamagedBackup(
      `the files ${names.join(' and ')} of ${this.path} do not belong together; one is from another backup`,
    );
  }

  missing(from: number, to = from): DamagedBackup {
    const files =
      from === to ? `file ${sequenceText(from)}-*` : `files ${sequenceText(from)}-* to ${sequenceText(to)}-*`;
    return new DamagedBackup(`${this.path} lacks the ${files}`, {
      advice: 'copy what is missing from another copy, or choose a moment that "kvcli backup list" shows',
    });
  }

  pathOf({ name }: ChainFile): string {
    return join(this.path, name);
  }

  /** 0 if the file has vanished since the listing. */
  async bytesOf(file: ChainFile): Promise<number> {
    return (await stat(this.pathOf(file)).catch(() => undefined))?.size ?? 0;
  }

  #doubled({ files }: Moment): DamagedBackup {
    const names = files.map(({ name }) => name).join(' and ');
    return new DamagedBackup(`${this.path} has both ${names}; one is from another backup`);
  }
}

/** The files of one moment have the same time. */
function isDoubled({ files, atMs }: Moment): boolean {
  return files.some((file) => file.atMs !== atMs);
}

function sequenceText(sequence: number): string {
  return String(sequence).padStart(SEQUENCE_DIGITS, '0');
}
