/** The options of the cache suite, and the defaults that depend on the limit under test. */
import {
  decimal,
  integer,
  mapped,
  oneOf,
  option,
  optionalText,
  usageError,
  type Values,
} from '../../harness/options.ts';
import { DATA, KVD } from '../../harness/shared-options.ts';
import { KEY_BYTES_MIN, type Mix } from './trace.ts';

export const MIB = 1024 * 1024;
const LIMITS = ['disk', 'size', 'memory'] as const;
export type Limit = (typeof LIMITS)[number];

const ROOMY = { maxMemory: '512MiB', mix: '600x100,350x2000,49x20000,1x500000' };
/** Under a lower limit, a node is near it almost without keys. Values take no memory, so large ones would only slow the run down. */
const TIGHT = { maxMemory: '144MiB', mix: '900x20,99x200,1x5000' };

const DISK = integer('disk MIB', 96, [0, 65_536], "each node's disk; implies --limit disk, or memory if 0");
const LIMIT = mapped(
  oneOf('limit LIMIT', undefined, LIMITS, 'disk, size or memory (each in turn)'),
  (limit, given): readonly Limit[] => {
    const hasDisk = DISK.read(given) > 0;
    if (limit === 'disk' && !hasDisk) throw usageError('--limit disk needs a --disk above 0');
    if (limit !== undefined) return [limit];
    return given.disk === undefined ? LIMITS : [hasDisk ? 'disk' : 'memory'];
  },
);

export const OPTIONS = {
  Load: {
    rate: integer('rate N', 2000, [0, 1_000_000], 'new keys per second; 0 for as many as possible'),
    mix: option(
      'mix COUNTxBYTES,...',
      undefined,
      `value sizes (${ROOMY.mix}; for memory ${TIGHT.mix})`,
      parseMix,
    ),
    valueBytes: integer('value-size BYTES', undefined, [1, MIB], 'one size for all values; overrides --mix'),
    keyBytes: integer('key-size BYTES', 32, [KEY_BYTES_MIN, 1000], 'length of a key'),
    ttlSeconds: integer('ttl SECONDS', undefined, [1, 1e8], 'TTL of the new keys (none)'),
    hotKeys: integer('hot N', 500, [1, 1_000_000], 'hot keys; at most a twentieth of the capacity'),
    turnover: decimal('turnover N', 10, [0.1], 'stop at this multiple of the capacity'),
    minutes: decimal('minutes MINUTES', 60, [0.01], 'stop each limit after this time at the latest'),
  },
  Servers: {
    limits: LIMIT,
    diskMib: DISK,
    sizeMib: integer('size MIB', 48, [1, 65_536], "the cache's declared size, for --limit size"),
    maxMemory: optionalText(
      'max-memory SIZE',
      `each node's memory limit (${ROOMY.maxMemory}; for memory ${TIGHT.maxMemory})`,
    ),
    graceSeconds: integer('tombstone-grace N', undefined, [15, 3600], "in seconds (the nodes' default)"),
    down: oneOf(
      'down WHEN',
      undefined,
      ['start', 'full'],
      'kill a node at the "start", or once the cache is "full"',
    ),
    kvd: KVD,
    dataParent: DATA,
  },
};

export type Plan = ReturnType<typeof planOf>;

export function planOf(limit: Limit, values: Values<typeof OPTIONS>) {
  const defaults = limit === 'memory' ? TIGHT : ROOMY;
  const { valueBytes: bytes, mix = parseMix(defaults.mix), maxMemory = defaults.maxMemory } = values;
  return { ...values, limit, maxMemory, mix: bytes === undefined ? mix : [{ count: 1, bytes }] };
}

function parseMix(text: string): Mix {
  return text.split(',').map((part) => {
    const [, count = 0, bytes = 0] = /^(\d{1,9})x(\d+)$/.exec(part)?.map(Number) ?? [];
    if (count > 0 && bytes > 0 && bytes <= MIB) return { count, bytes };
    throw usageError(
      `--mix takes counts and sizes of 1 to ${MIB} bytes, such as 9x100,1x5000, not "${part}"`,
    );
  });
}
