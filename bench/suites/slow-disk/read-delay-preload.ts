/**
 * Preloaded into a node. SIGUSR2 turns a slow disk on and off. While it is on, a sixth of the pages that the files had at that moment are
 * not in the page cache, and reading them takes 1 ms. A page stays cached for a second after a read. The thread pool has four threads.
 * The module's URL names a file, which gets the counts when the disk is turned off.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import type { DiskCounts } from './disk-counts.ts';

const READ_MS = 1;
const PAGE_BYTES = 4096;
const UNCACHED_ONE_IN = 6;
const CACHED_MS = 1000;
const THREADS = 4;

const parameters = new URL(import.meta.url).searchParams;
/** By inode. Empty while the disk is fast. */
const sizes = new Map<number, number>();
const readAtMs = new Map<number, number>();
let counts: DiskCounts = { reads: 0, blocking: 0, concurrentMax: 0 };
let running = 0;
const queue: (() => void)[] = [];
const sleeper = new Int32Array(new SharedArrayBuffer(4));

process.on('SIGUSR2', () => {
  if (sizes.size > 0) {
    sizes.clear();
    readAtMs.clear();
    return fs.writeFileSync(parameters.get('counts')!, `${JSON.stringify(counts)}\n`);
  }
  counts = { reads: 0, blocking: 0, concurrentMax: 0 };
  const directory = parameters.get('files')!;
  for (const name of fs.readdirSync(directory)) {
    const stats = fs.statSync(`${directory}/${name}`, { throwIfNoEntry: false });
    if (stats?.isFile() === true) sizes.set(stats.ino, stats.size);
  }
});

/** The pages of the range that must come from the disk. */
function uncachedPages(fd: number, length: number, position: number): number[] {
  if (sizes.size === 0) return [];
  const { ino } = fs.fstatSync(fd);
  const end = Math.min(position + length, sizes.get(ino) ?? 0);
  const pages: number[] = [];
  for (let page = Math.floor(position / PAGE_BYTES); page * PAGE_BYTES < end; page++) {
    const id = ino * 2 ** 20 + page;
    const isEvicted = (Math.imul(page + ino, 0x9e3779b1) >>> 16) % UNCACHED_ONE_IN === 0;
    if (isEvicted && performance.now() - (readAtMs.get(id) ?? -Infinity) > CACHED_MS) pages.push(id);
  }
  if (pages.length > 0) counts.reads++;
  return pages;
}

function onRead(pages: readonly number[]): void {
  for (const id of pages) readAtMs.set(id, performance.now());
}

function startQueued(): void {
  while (running < THREADS && queue.length > 0) queue.shift()!();
}

type Read = (
  fd: number,
  bytes: Uint8Array,
  start: number,
  length: number,
  position: number,
  ...rest: never[]
) => unknown;
const [readSync, read] = [fs.readSync as Read, fs.read as Read];

const blockingRead: Read = (fd, bytes, start, length, position, ...rest) => {
  const pages = uncachedPages(fd, length, position);
  if (pages.length > 0) {
    counts.blocking++;
    Atomics.wait(sleeper, 0, 0, READ_MS);
    onRead(pages);
  }
  return readSync(fd, bytes, start, length, position, ...rest);
};

const pooledRead: Read = (fd, bytes, start, length, position, ...rest) => {
  const pages = uncachedPages(fd, length, position);
  if (pages.length === 0) return read(fd, bytes, start, length, position, ...rest);
  queue.push(() => {
    counts.concurrentMax = Math.max(counts.concurrentMax, ++running);
    setTimeout(() => {
      running--;
      onRead(pages);
      read(fd, bytes, start, length, position, ...rest);
      startQueued();
    }, READ_MS);
  });
  return startQueued();
};

Object.assign(fs, { readSync: blockingRead, read: pooledRead });
syncBuiltinESMExports();
