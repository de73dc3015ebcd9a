/**
 * The settings that a node with a memory limit needs, and that a process can get only as it starts.
 *
 * By default glibc's malloc gives each of V8's threads an arena, and keeps several MiB of freed memory in each: together a sixth of the
 * smallest limit. Its settings make large buffers dearer, so a larger node does without them.
 *
 * V8 keeps the heap of an ended thread for up to 20 s, but the worker thread is ended to get that memory back at once.
 */
import { existsSync, statSync } from 'node:fs';
import { HAS_KNOWN_FLAGS } from './compiled-code.ts';

const LIMIT_BYTES_MAX = 512 * 1024 * 1024;
const VARIABLES = { MALLOC_ARENA_MAX: '1', MALLOC_MMAP_THRESHOLD_: '131072' };
/** `NODE_OPTIONS` may not have it, and `v8.setFlagsFromString` comes too late. */
export const MEMORY_FLAGS = HAS_KNOWN_FLAGS ? ['--no-memory-pool-share-memory-on-teardown'] : [];

type Process = Pick<NodeJS.Process, 'platform' | 'env' | 'execPath' | 'execArgv' | 'argv' | 'execve'> & {
  readonly connected?: boolean;
};

/**
 * The variables that this process should have been started with. An operator's own settings have priority.
 * @param limitBytes 0: none.
 */
export function missingVariables(limitBytes: number, self: Process = process): NodeJS.ProcessEnv {
  const isSmall = limitBytes > 0 && limitBytes < LIMIT_BYTES_MAX;
  const isSet = Object.keys(VARIABLES).some((name) => name in self.env);
  return isSmall && !isSet && self.platform === 'linux' ? VARIABLES : {};
}

/**
 * Starts this program again in the same process, if it lacks a setting.
 * @param optionValues they may name files that the command line does not.
 */
export function restartWithSettings(
  limitBytes: number,
  optionValues: readonly unknown[],
  self: Process = process,
): void {
  const variables = missingVariables(limitBytes, self);
  const flags = MEMORY_FLAGS.filter((flag) => limitBytes > 0 && !self.execArgv.includes(flag));
  // A channel to a parent would not survive.
  if (Object.keys(variables).length + flags.length === 0 || self.connected !== undefined) return;
  const args = [self.execPath, ...self.execArgv, ...flags, ...self.argv.slice(1)];
  try {
    if ([...self.argv, self.env.QUORAL_CONFIG, ...optionValues].some(isReadOnce)) return;
    self.execve!(self.execPath, args, { ...self.env, ...variables });
  } catch {
    // The permission model denies it, and Windows lacks it. The node then runs with the defaults.
  }
}

/** An inherited descriptor would be closed, and a pipe cannot be read twice. */
function isReadOnce(word: unknown): boolean {
  if (typeof word !== 'string') return false;
  const path = word.replace(/^--[\w-]+=/, '');
  return /\/(dev\/stdin|fd\/\d+)$/.test(path) || (existsSync(path) && statSync(path).isFIFO());
}
