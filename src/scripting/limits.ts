/** The limits of one run of a script. They count work and not time, so a script passes or fails alike on every machine. */

/** For a compilation, and for a run that is given no other limit. A step is about one Lua instruction, or a few nanoseconds of other work. */
export const SCRIPT_STEPS_MAX = 20_000_000;

/** The steps that a `redis.call` costs, apart from copying its arguments and its reply. */
export const COMMAND_STEPS = 800;

/** The interpreter's whole memory, including the arguments and uncollected garbage. */
export const SCRIPT_MEMORY_BYTES_MAX = 64 * 1024 * 1024;

/** How deeply the tables of a script's reply may nest. */
export const REPLY_DEPTH_MAX = 100;

const MESSAGES = {
  steps: `Script exceeded the limit of ${SCRIPT_STEPS_MAX} steps; split its work into several scripts`,
  memory: `Script exceeded the memory limit of ${SCRIPT_MEMORY_BYTES_MAX / 2 ** 20} MiB; process less data at once`,
  stack: 'Script caused a stack overflow; use less recursion or a shorter pattern',
  replyDepth: `Script returned tables nested more than ${REPLY_DEPTH_MAX} deep; check them for a cycle`,
  crash: 'Script crashed the Lua interpreter; please report the script as a bug',
} as const;

type ScriptLimit = keyof typeof MESSAGES;

/** Ends a run. It is a JavaScript exception and no Lua error, so no `pcall` or coroutine can catch it. */
export class ScriptLimitError extends Error {
  override readonly name = 'ScriptLimitError';
  readonly limit: ScriptLimit;

  constructor(limit: ScriptLimit, cause?: unknown) {
    super(MESSAGES[limit], { cause });
    this.limit = limit;
  }
}
