/** Thresholds so low that the transactions of a run, which have two to four short keys, are often large or long. */
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import type { NodeOptions } from '../../../src/node/options.ts';
import { pick } from '../fault.ts';
import type { SimulationOptions } from '../options.ts';

const PIECE_BYTES = [1, 48, 200] as const;
const KEYS_MAX = [1, 2, 3] as const;
const WRITTEN_BYTES_MAX = [24, 100, 100_000] as const;
const FLAT_RECORD_BYTES_MAX = [0, 200, 100_000] as const;
const HELD_BYTES_MAX = [0, 100_000] as const;
/** A command takes about 500 steps. */
const LOOP_STEPS = [1, 1500, 4_000_000] as const;

export function largeOptionsOf({ large, seed }: SimulationOptions): Partial<NodeOptions> {
  if (!large) return {};
  const random = new SeededRandom(seed + 72);
  return {
    pieceBytes: PIECE_BYTES[seed % PIECE_BYTES.length],
    transactionLimits: {
      flatRecordBytesMax: pick(FLAT_RECORD_BYTES_MAX, random),
      small: { keysMax: pick(KEYS_MAX, random), writtenBytesMax: pick(WRITTEN_BYTES_MAX, random) },
      large: { heldBytesMax: HELD_BYTES_MAX[seed % HELD_BYTES_MAX.length] },
    },
    workLimits: { loopSteps: pick(LOOP_STEPS, random) },
  };
}
