/** When waiting for an absent member is expensive. */
import t from 'tap';
import { isExpensive } from '../../src/replication/absence/waiting-cost.ts';

const MIB = 1024 * 1024;

for (const [what, tombstones, hints, capacity, expected] of [
  ['below the fixed size', 1_500_000, 0, {}, false],
  ['hints count too', 1_500_000, 500_000, {}, true],
  ['below a share of the memory', 300_000, 0, { memoryBytes: 192 * MIB }, false],
  ['above it', 330_000, 0, { memoryBytes: 192 * MIB }, true],
  ['a large limit replaces the fixed size', 5_000_000, 0, { memoryBytes: 8192 * MIB }, false],
  ['below a share of the disk', 80_000, 0, { diskBytes: 128 * MIB }, false],
  ['above it', 80_000, 10_000, { diskBytes: 128 * MIB }, true],
  ['anything on a node that is low on room', 0, 1, { isLow: true }, true],
  ['even nothing, because a full node stores no hints', 0, 0, { isLow: true }, true],
] as const) {
  const room = { memoryBytes: 0, diskBytes: undefined, isLow: false, ...capacity };
  t.equal(isExpensive({ tombstones, hints }, room), expected, what);
}
