/**
 * Keeps V8 from discarding optimized code, and from wasting memory on compiling it (`src/docs/memory.md`). In an idle process, V8's
 * memory reducer collects the hidden classes of short-lived objects, and with them all code that handles requests.
 *
 * `--no-memory-reducer` works only on the command line. But the reducer has a single timer, which it first sets when the old generation
 * has grown by 1 MiB, with a delay that it reads from a flag at that moment. If that timer never fires, the reducer never runs.
 *
 * `kvd` loads this file before its heap has grown, so it must import nothing large.
 */
import { setFlagsFromString } from 'node:v8';

const MIB = 1024 * 1024;
/** A later V8 may reject a flag. Raise this if `test/os/compiled-code.long.test.ts` and `test/os/memory-settings.test.ts` then pass on that version. */
const NODE_MAJOR_MAX = 26;
/** A smaller node needs the memory that the reducer frees. */
const LIMIT_BYTES_MIN = 1024 * MIB;
/** Node.js converts the delay to an unsigned number. The largest positive one would end after 25 days. */
const NEVER_MS = -1000;

const nodeMajor = Number.parseInt(process.versions.node, 10);
export const HAS_KNOWN_FLAGS = nodeMajor <= NODE_MAJOR_MAX;
const DEFAULT_DELAY_MS = 30_000;

/** Keeps the reducer from setting its timer until {@link releaseReducer} or {@link stopReducer}, by when the node's memory limit is known. */
export function holdReducer(): void {
  setFlag('--no-memory-reducer-for-small-heaps');
}

export function releaseReducer(): void {
  setFlag('--memory-reducer-for-small-heaps');
}

/** @param limitBytes 0: none. */
export function canKeepCode(limitBytes: number, major = nodeMajor): boolean {
  return major <= NODE_MAJOR_MAX && (limitBytes === 0 || limitBytes >= LIMIT_BYTES_MIN);
}

/** Stops the held reducer of this thread for good. Call it before the first full collection. */
export function stopReducer(): void {
  // The delay comes first: once the reducer is released, any allocation can make it set its timer.
  setFlag(`--gc-memory-reducer-start-delay-ms=${NEVER_MS}`);
  releaseReducer();
  // V8 copies a property name into the old generation, so the reducer sets its timer now.
  Reflect.set({}, 'x'.repeat(MIB), 0);
  setFlag(`--gc-memory-reducer-start-delay-ms=${DEFAULT_DELAY_MS}`);
}

/**
 * Ordinary collections also drop hidden classes and bytecode that have been unused for a few of them. Call this after loading the
 * modules: while any flag differs from its default, Node.js cannot use the code cache of its built-in modules.
 */
export function retainCode(): void {
  setFlag('--retain-maps-for-n-gc=1000000');
  setFlag('--no-flush-bytecode');
}

/**
 * V8's mid-tier compiler frees its finished jobs only once it has nothing left to compile. A new node under load piles up 30 to 40 MiB
 * of them, which malloc never returns. This frees each job when its code is installed. Like {@link retainCode}, call it after loading.
 */
export function freeFinishedCompilations(): void {
  setFlag('--no-maglev-destroy-on-background');
}

function setFlag(flag: string): void {
  if (HAS_KNOWN_FLAGS) setFlagsFromString(flag);
}
