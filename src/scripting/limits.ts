/** The limits of one run of a script. They count work and not time, so a script passes or fails alike on every machine. */

/** A step is about one Lua instruction, or a few nanoseconds of other work. */
export const SCRIPT_STEPS_MAX = 20_000_000;

/** The interpreter's whole memory, including the arguments and uncollected garbage. */
export const SCRIPT_MEMORY_BYTES_MAX = 64 * 1024 * 1024;
