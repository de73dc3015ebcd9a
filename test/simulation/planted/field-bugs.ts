/** Rules that make hash fields expire on time, and for good. */
import { HashEditor } from '../../../src/collections/editors.ts';
import { Deadlines } from '../../../src/collections/hash/deadlines.ts';
import { FieldSweep } from '../../../src/replication/tombstones/field-sweep.ts';
import { Locks } from '../../../src/transactions/sharing/locks.ts';
import { finder, simulated } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';

const SMALL = {
  fields: true,
  nodes: 3,
  replicas: 3,
  weights: [1, 1, 1],
  clients: 1,
  // Requests rarely overlap, so few orders can explain a wrong reply.
  delayMs: [0.1, 1],
  fsync: 'never',
  requestsMax: 100_000,
  repairEveryMs: 0,
  changeEveryMs: 0,
  thinkMs: 250,
  virtualSeconds: 10,
  faults: [],
} as const;
const FLAT = simulated(SMALL);
const SKEWED = simulated({ ...SMALL, faults: ['skew'], faultEveryMs: 500 });
/** With a multiple of 5 as the seed, nodes ignore the cluster time. */
const OWN_CLOCKS = finder('simulator', (seed) => SKEWED.problems(5 * seed));
const NO_ORDER = /^fields: violation: no order explains/;

export const FIELD_BUGS: readonly PlantedBug[] = [
  {
    name: 'fields: a lookup ignores the horizon',
    run: simulated({ ...SMALL, pages: true }),
    violation: NO_ORDER,
    plant: () => patch(Deadlines.prototype, { hides: () => false }),
  },
  {
    name: 'fields: HSET keeps the old TTL',
    run: FLAT,
    violation: NO_ORDER,
    plant() {
      const { set } = HashEditor.prototype;
      return patch(HashEditor.prototype, {
        set(field, value) {
          return set.call(this, field, value, true);
        },
      });
    },
  },
  {
    name: 'fields: a transaction sees due fields',
    run: FLAT,
    violation: NO_ORDER,
    plant: () => patch(Locks.prototype, { async expireFields() {} }),
  },
  {
    name: 'fields: a transaction hides due fields by its clock, and does not commit that',
    run: OWN_CLOCKS,
    violation: NO_ORDER,
    plant() {
      const { expireFields } = Locks.prototype;
      return patch(Locks.prototype, {
        async expireFields(names, nowMs) {
          await expireFields.call(this, names, nowMs);
          for (const name of names) this.expired.delete(name);
        },
      });
    },
  },
  {
    name: 'fields: only requests expire fields',
    run: FLAT,
    violation: /^fields: \w+ still stores expired fields/,
    plant: () => patch(FieldSweep.prototype, { onTick() {} }),
  },
];
