/**
 * A machine's disk with the files of the log engine. It outlives the programs that write to it, and tears, loses or damages files on request.
 *
 * What is stored is asked of the engine that was opened last, also when its program has ended: it reads what the files hold now.
 */

import { latin1 } from '../../src/base/bytes.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import type { Clock } from '../../src/ports/clock.ts';
import type { Disk } from '../../src/ports/disk.ts';
import type { Random } from '../../src/ports/random.ts';
import type { StorageEngine } from '../../src/ports/storage-engine.ts';
import { RUN_KEY } from '../../src/storage/keyspace.ts';
import { FILE_HEADER_WORDS } from '../../src/storage/log/data-file.ts';
import { LogEngine, type LogEngineOptions } from '../../src/storage/log/log-engine.ts';
import { MARK_WORDS } from '../../src/storage/log/log-entry.ts';
import { decodeBody } from '../../src/wire/body.ts';
import type { StoreFiles } from './cold-files.ts';
import { damageFile } from './file-damage.ts';
import { loggedKeys } from './logged-keys.ts';
import { type DiskConditions, SECTOR, storeIn, VirtualFiles } from './virtual-directory.ts';

/** Small, so that files are merged all the time. */
const SIZES = { fileBytesMax: 65_536, fileBytesMin: 8192, garbageBytes: 32_768 };
export const LARGE_FILES = { fileBytesMax: 2 ** 25, fileBytesMin: 2 ** 22, garbageBytes: 2 ** 26 };
const DAMAGED = new Uint8Array(0);

/** A disk for a test of one component. Every write takes a moment, no rotation or merge delays one, and the page cache has every file. */
export function steadyDisk(): LogDisk {
  const disk = new LogDisk(new SeededRandom(1));
  disk.engineOptions = LARGE_FILES;
  disk.delayEveryWrite();
  disk.setPageCacheShare(1);
  return disk;
}

export class LogDisk implements DiskConditions {
  writeMs: readonly [number, number] = [0.05, 0.5];
  syncMs = 0;
  failure: string | undefined;
  /** How often an engine has begun to open it. */
  openings = 0;
  /** Called after each opening, with whether it has found damage or a torn log. */
  onOpened: (isIncomplete: boolean) => void = () => {};
  /** They apply from the next start on. */
  engineOptions: Partial<LogEngineOptions> = {};
  /** Called after each opening, with whether acknowledged writes may be missing, and whether a fault of this disk explains that. */
  onLossKnown: (hasLoss: boolean, isExplained: boolean) => void = () => {};
  /** A fault has changed, removed or replaced data that may have been fsynced. Any later opening may find that. */
  wasDamaged = false;
  readonly #random: Random;
  readonly #disk: VirtualFiles;
  /** What the last engine held when it was closed. */
  #stored = new Map<string, Uint8Array>();
  /** The files of a disk that was taken off, once something was opened in its place. */
  #takenOff: VirtualFiles['files'] | undefined;
  #isOff = false;
  #totalBytes = Infinity;
  #foreignBytes = 0;
  #asideBytes = 0;
  /** Opened last, and not closed cleanly. After that {@link #stored} has what is stored. */
  #opened: DiskLog | undefined;
  #isRunning = false;
  /** The edits that no engine has stored yet. */
  #edits = new Map<string, Uint8Array | undefined>();
  /** What it held when its closing began: from then on it cannot be asked. */
  #closing: ReadonlyMap<string, Uint8Array> | undefined;
  /** The data files in which {@link loseEntry} has damaged a key. */
  readonly #withNameless = new Set<string>();

  constructor(random: Random) {
    this.#random = random;
    this.#disk = new VirtualFiles(random, this);
  }

  /** An engine for one run of a program. */
  engine(clock: Clock): StorageEngine {
    return new DiskLog(this, {
      directory: this.#disk.directory(clock),
      clock,
      random: this.#random,
      ...(this.#totalBytes === Infinity ? SIZES : {}),
      ...this.engineOptions,
    });
  }

  /** Everything stored now, by the bytes of the key as a latin1 string. Ask again after time has passed. */
  get content(): ReadonlyMap<string, Uint8Array> {
    const content = new Map<string, Uint8Array>();
    for (const id of new Set([...this.#stored.keys(), ...loggedKeys(this.#disk), ...this.#edits.keys()])) {
      const value = this.get(Buffer.from(id, 'latin1'));
      if (value !== undefined) content.set(id, value);
    }
    return content;
  }

  /**
   * Stores a value behind the node's back, or without one removes the key. The running engine does so within a few turns, or else the
   * next one as it opens.
   * @param key bytes, or their latin1 string.
   */
  edit(key: Uint8Array | string, value: Uint8Array | undefined): void {
    this.#edits.set(typeof key === 'string' ? key : latin1(key), value);
    if (this.#isRunning) void this.storeEdits(this.#opened!);
  }

  async storeEdits(engine: DiskLog): Promise<void> {
    const edits = [...this.#edits];
    if (edits.length === 0 || !(await engine.store(edits))) return;
    for (const [id, value] of edits) if (this.#edits.get(id) === value) this.#edits.delete(id);
  }

  /** Sets the share of reads that can complete at once. Default: none. */
  setPageCacheShare(share: number): void {
    this.#disk.isInPageCache = () => share > 0 && this.#random.next() < share;
  }

  /** Whether the node expects its reads to wait for the disk, by its monotonic time. */
  setCold(isCold: (nowMs: number) => boolean): void {
    this.#disk.isCold = isCold;
  }

  /** See {@link VirtualFiles.blockingReads}. */
  get blockingReads(): number {
    return this.#disk.blockingReads;
  }

  /** From the next start on, the disk has this size, and the engine has its default file sizes. */
  limitTo(bytes: number): void {
    this.#totalBytes = bytes;
    this.#updateCapacity();
  }

  /** Another process takes all free space, or gives it back. */
  occupy(isOccupied: boolean): void {
    this.#foreignBytes = isOccupied ? this.#foreignBytes + this.#disk.capacity - this.#disk.used : 0;
    this.#updateCapacity();
  }

  /** Reports every write, and takes chance out of their timing, so that the same requests give the same writes. */
  meterWrites(onWrite: (length: number) => void): void {
    this.#disk.atOnce = 'always';
    this.#disk.onWrite = onWrite;
  }

  /** Every write takes {@link writeMs}. Default: half of the short ones complete at once. */
  delayEveryWrite(): void {
    this.#disk.atOnce = 'never';
  }

  /** The next fsync fails. It writes all dirty pages but one, which the kernel drops. @param page 0 is the first of them. */
  failNextFsync(page: number): void {
    let before = page;
    this.#disk.failingSync = 0;
    this.#disk.isStranded = () => before-- === 0;
    this.#disk.evictsAtOnce = true;
  }

  /** While this is on, every fsync fails. The pages that it has not written can still be read. */
  failSyncs(isOn: boolean): void {
    this.#disk.isFailing = (call) => isOn && call === 'sync';
  }

  /** The kernel drops the pages that failed fsyncs have not written. */
  dropUnwrittenPages(): void {
    this.#disk.dropStranded();
  }

  /** See {@link VirtualFiles.readMs}. */
  get readMs(): number {
    return this.#disk.readMs;
  }

  set readMs(ms: number) {
    this.#disk.readMs = ms;
  }

  /** Reads of the present contents of the data files fail. @returns a function that ends the fault. */
  failReads(): () => void {
    this.wasDamaged = true;
    const files = [...this.#disk.files].filter(([name]) => name.endsWith('.data'));
    for (const [, { bytes, unreadable }] of files)
      for (let sector = 0; sector * SECTOR < bytes.length; sector++) unreadable.add(sector);
    return () => {
      for (const [, { unreadable }] of files) unreadable.clear();
    };
  }

  /** For `addColdFiles`. */
  get store(): StoreFiles {
    return storeIn(this.#disk);
  }

  get fileReads(): number {
    return this.#disk.reads;
  }

  get dataFiles(): number {
    return [...this.#disk.files.keys()].filter((name) => name.endsWith('.data')).length;
  }

  get usedBytes(): number {
    return this.#disk.used;
  }

  /** Undefined unless the disk has a limited size. */
  space(): Disk | undefined {
    if (this.#totalBytes === Infinity) return undefined;
    const free = () => this.#totalBytes - this.#foreignBytes - this.#disk.used;
    return {
      measure: async () => ({ freeBytes: free(), totalBytes: this.#totalBytes }),
      setAside: async (bytes) => {
        this.#asideBytes = Math.min(bytes, free());
        this.#updateCapacity();
      },
    };
  }

  #updateCapacity(): void {
    this.#disk.capacity = this.#totalBytes - this.#foreignBytes - this.#asideBytes;
  }

  /** Takes over what another disk holds, which no program uses. */
  copyFrom(other: LogDisk): void {
    this.wasDamaged = true;
    this.#stored = new Map(other.content);
    this.#disk.copyFrom(other.#disk);
    this.#edits = new Map(other.#edits);
  }

  /** @returns a function that puts the disk back to what it holds now, while no program uses it. */
  copy(): () => void {
    const files = new VirtualFiles(this.#random);
    files.copyFrom(this.#disk);
    const edits = [...this.#edits];
    return () => {
      this.lose();
      this.#edits = new Map(edits);
      this.#disk.copyFrom(files);
      this.#disk.mayBeTorn = true;
    };
  }

  onOpen(): void {
    this.openings++;
    if (!this.#isOff || this.#takenOff !== undefined) return;
    this.#takenOff = this.#disk.files;
    this.lose();
  }

  wasOpened(engine: DiskLog): void {
    this.#isRunning = true;
    this.#opened = engine;
    this.#closing = undefined;
    const { hasDroppedWrites, lostTail } = engine;
    // If the last run fsynced each batch, one torn write takes nothing that was acknowledged.
    const isSynced =
      lostTail === undefined || (decodeBody(this.get(RUN_KEY) ?? DAMAGED)?.fsync ?? 'always') === 'always';
    const isDamage = hasDroppedWrites || (isSynced && lostTail === 'several writes');
    const hasLoss = isDamage || !isSynced;
    this.onLossKnown(hasLoss, this.wasDamaged || (!isDamage && this.#disk.mayBeTorn));
    // A zero-filled log reports a lost tail even if it is whole.
    const isTorn = lostTail !== undefined && [...this.#disk.torn].some((name) => name.endsWith('.data'));
    this.#disk.torn.clear();
    this.onOpened(hasLoss || isTorn);
  }

  isClosing(content: ReadonlyMap<string, Uint8Array>): void {
    this.#isRunning = false;
    this.#closing = content;
  }

  wasClosed(content: ReadonlyMap<string, Uint8Array>): void {
    this.#opened = undefined;
    this.#closing = undefined;
    this.#stored = new Map(content);
  }

  /** The program is gone. The writes in flight have got as far as they have. */
  crash(): void {
    this.#isRunning = false;
    this.#disk.kill();
  }

  /** As {@link crash}, and only a part of what was not fsynced remains. @param isAllLost none of it remains. */
  losePower(isAllLost = false): void {
    this.#isRunning = false;
    this.#disk.losePower(isAllLost);
  }

  /** Damages any file, in any way. */
  damageLog(): void {
    this.wasDamaged = true;
    damageFile(this.#disk, this.#random);
  }

  /** The newest log loses its writes, fsynced or not. @param keptShare how much of them remains, from the beginning. */
  cutLog(keptShare = 0): void {
    this.wasDamaged = true;
    const start = 4 * FILE_HEADER_WORDS;
    const logs = [...this.#disk.files].filter(
      ([name, { bytes }]) => name.endsWith('.data') && bytes.length > start + 4 * MARK_WORDS,
    );
    const [, newest] = logs.at(-1)!;
    newest.bytes = newest.bytes.slice(0, start + keptShare * (newest.bytes.length - start));
    newest.synced = newest.bytes.slice();
  }

  /** The data files that are closed and indexed; with a key, only those that hold its current record. */
  oldFiles(key?: Uint8Array): string[] {
    const { files } = this.#disk;
    const record = Buffer.from((key && this.get(key)) ?? []);
    return [...files]
      .filter(([name]) => name.endsWith('.data') && files.has(name.replace('.data', '.index')))
      .filter(([, { bytes }]) => Buffer.from(bytes).includes(record))
      .map(([name]) => name);
  }

  get files(): VirtualFiles['files'] {
    return this.#disk.files;
  }

  /** An empty directory takes the place of the disk, whose open files still work. @returns a function that mounts it again. */
  unmount(): () => void {
    const { files } = this.#disk;
    this.#disk.exchange(new Map());
    return () => this.#disk.exchange(files);
  }

  removeFile(name: string): void {
    this.wasDamaged = true;
    this.#disk.files.delete(name);
  }

  /** Damages one of these files in any way. @returns what it has done. */
  damageOneOf(names: readonly string[]): string {
    this.wasDamaged = true;
    return damageFile(this.#disk, this.#random, undefined, names);
  }

  /**
   * The file system goes away under a running program. Open files can still be read, and every write fails. Once `failure` is lifted,
   * a node that opens the disk finds an empty one.
   */
  takeOff(problem: string): void {
    this.#isOff = true;
    this.failure = problem;
  }

  /** A node has written to the empty disk that is in its place. */
  get isReplaced(): boolean {
    return this.#takenOff !== undefined && this.#disk.files.size > 0;
  }

  /** The disk is there again, as it was. What was written in its place is gone. */
  putBack(): void {
    this.#isOff = false;
    if (this.#takenOff === undefined) return;
    this.lose();
    this.#disk.exchange(this.#takenOff);
    this.#takenOff = undefined;
  }

  /** The disk never comes back, and the empty one stays. */
  leaveOff(): void {
    this.#isOff = false;
    this.#takenOff = undefined;
  }

  /** An empty disk takes its place. */
  lose(): void {
    this.#disk.exchange(new Map());
    this.#isRunning = false;
    this.#edits.clear();
    this.#closing = undefined;
    this.#opened = undefined;
    this.#stored.clear();
  }

  has(key: Uint8Array): boolean {
    return this.get(key) !== undefined;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    if (this.#edits.size > 0 && this.#edits.has(latin1(key))) return this.#edits.get(latin1(key));
    if (this.#opened === undefined) return this.#stored.get(latin1(key));
    if (this.#closing !== undefined) return this.#closing.get(latin1(key));
    try {
      return this.#opened.getSync(key);
    } catch {
      return DAMAGED;
    }
  }

  /** Flips a bit of the key's value, wherever it lies: merging may have left it in two files. */
  corrupt(key: Uint8Array, byte: number): void {
    this.wasDamaged = true;
    const stored = this.get(key);
    if (stored === undefined || stored.length === 0) return;
    for (const { bytes } of this.#disk.files.values()) {
      const at = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).indexOf(stored);
      if (at >= 0) bytes[at + byte]! ^= 1;
    }
    this.#flipStored(key, [byte]);
  }

  /** Damages a record's checksum and its version, so that no copy provably is the same record. */
  garble(key: Uint8Array): void {
    const start = 4 * Math.ceil(key.length / 4);
    for (const entry of this.#entriesOf(key)) for (const byte of [0, 8]) entry[start + byte]! ^= 1;
    this.#flipStored(key, [0, 8]);
  }

  /** Like {@link corrupt}, for a value that other keys may have too. */
  corruptEntry(key: Uint8Array): void {
    this.#flipInEntries(key, 'value');
    this.#flipStored(key, [0]);
  }

  /** An entry whose key is damaged belongs to no key. */
  loseEntry(key: Uint8Array): void {
    const buffers = new Set(this.#entriesOf(key).map(({ buffer }) => buffer));
    for (const [name, { bytes }] of this.#disk.files)
      if (buffers.has(bytes.buffer)) this.#withNameless.add(name);
    this.#flipInEntries(key, 'key');
    if (this.#opened === undefined) this.#stored.delete(latin1(key));
  }

  /** Whether a file has a damaged key. A power loss can tear its index file, with the effect of {@link hasUnindexedDamage}. */
  get hasDamagedKey(): boolean {
    return [...this.#withNameless].some((name) => this.#disk.files.has(name));
  }

  /** Whether a damaged key is in a file without an index file. The next start would scan that file, and report all slots as lost. */
  get hasUnindexedDamage(): boolean {
    const { files } = this.#disk;
    const isIndexed = (name: string) => (files.get(name.replace('.data', '.index'))?.bytes.length ?? 0) > 0;
    return [...this.#withNameless].some((name) => files.has(name) && !isIndexed(name));
  }

  /** Overwrites the key and the record with zeros, so that nothing shows which record it was. */
  zeroEntry(key: Uint8Array): void {
    for (const entry of this.#entriesOf(key)) entry.fill(0);
  }

  /** Flips a bit of the key's entry in the synced bytes too, so that a power loss does not undo the damage. */
  rot(key: Uint8Array, part: 'key' | 'value'): void {
    this.#flipInEntries(key, part, true);
  }

  /** Shows the damage to {@link get} while no engine reads the files. */
  #flipStored(key: Uint8Array, bytes: readonly number[]): void {
    if (this.#opened !== undefined) return;
    const stored = Uint8Array.from(this.#stored.get(latin1(key)) ?? []);
    for (const byte of bytes) stored[byte]! ^= 1;
    this.#stored.set(latin1(key), stored);
  }

  #flipInEntries(key: Uint8Array, part: 'key' | 'value', isLasting = false): void {
    const at = part === 'key' ? key.length - 1 : 4 * Math.ceil(key.length / 4);
    for (const entry of this.#entriesOf(key, isLasting)) entry[at]! ^= 1;
  }

  /** Views of the files, each of the padded key and its current record, for the caller to damage. */
  #entriesOf(key: Uint8Array, withSynced = false): Uint8Array[] {
    this.wasDamaged = true;
    const entry = Buffer.concat([Buffer.concat([key], 4 * Math.ceil(key.length / 4)), this.get(key)!]);
    const found: Uint8Array[] = [];
    const files = [...this.#disk.files.values()];
    for (const bytes of files.flatMap(({ bytes, synced }) =>
      withSynced && synced ? [bytes, synced] : [bytes],
    )) {
      const file = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
      for (let at = file.indexOf(entry); at >= 0; at = file.indexOf(entry, at + 1))
        found.push(file.subarray(at, at + entry.length));
    }
    return found;
  }
}

class DiskLog extends LogEngine {
  readonly #disk: LogDisk;
  #isOpen = false;

  constructor(disk: LogDisk, options: LogEngineOptions) {
    super(options);
    this.#disk = disk;
  }

  override async open(): Promise<void> {
    this.#disk.onOpen();
    await super.open();
    this.#isOpen = true;
    this.#disk.wasOpened(this);
    await this.#disk.storeEdits(this);
  }

  /** Writes a batch that no observer of {@link batch} sees. @returns whether it is on disk. */
  store(changes: readonly (readonly [id: string, value: Uint8Array | undefined])[]): Promise<boolean> {
    const batch = super.batch();
    for (const [id, value] of changes) {
      if (value === undefined) batch.delete(Buffer.from(id, 'latin1'));
      else batch.put(Buffer.from(id, 'latin1'), value);
    }
    return new Promise((resolve) => batch.write(true, (error) => resolve(error === undefined)));
  }

  override async close(): Promise<void> {
    if (!this.#isOpen) return super.close();
    this.#isOpen = false;
    const content = new Map<string, Uint8Array>();
    const iterator = this.iterate({ from: new Uint8Array(0) });
    for (const [key, value] of await iterator.next(Infinity)) content.set(latin1(key), value);
    await iterator.close();
    this.#disk.isClosing(content);
    await super.close();
    this.#disk.wasClosed(content);
  }
}
