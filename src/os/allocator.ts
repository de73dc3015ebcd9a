/**
 * Settings of glibc's malloc for a node with little memory. By default it gives each of V8's threads an arena, and keeps several MiB of freed
 * memory in each: together a sixth of the smallest limit. The settings make large buffers dearer, so a larger node does without them.
 *
 * malloc reads them only when a process starts.
 */

const LIMIT_BYTES_MAX = 512 * 1024 * 1024;
const VARIABLES = { MALLOC_ARENA_MAX: '1', MALLOC_MMAP_THRESHOLD_: '131072' };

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

/** Starts this program again in the same process, if it needs the variables. */
export function restartWithAllocator(limitBytes: number, self: Process = process): void {
  const variables = missingVariables(limitBytes, self);
  // A channel to a parent would not survive, and a configuration from a pipe cannot be read twice.
  const hasPipe = [...self.argv, self.env.QUORAL_CONFIG ?? ''].some((word) =>
    /\/(dev\/stdin|fd\/\d+)$/.test(word),
  );
  if (Object.keys(variables).length === 0 || self.connected !== undefined || hasPipe) return;
  const args = [self.execPath, ...self.execArgv, ...self.argv.slice(1)];
  try {
    self.execve!(self.execPath, args, { ...self.env, ...variables });
  } catch {
    // The permission model denies it. The node then runs with malloc's defaults.
  }
}
