/** Rules that keep requests from waiting for a slow replica. */
import { Lag } from '../../../src/replication/lag.ts';
import { slowReplicaIsAvoided } from '../scenarios/slow-replica-is-avoided.ts';
import { playing, simulated } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';

const lagIsIgnored: PlantedBug = {
  name: 'a replica that answers late is never avoided',
  run: simulated({ nodes: 3, replicas: 3, delayMs: [0.1, 1], faults: [], virtualSeconds: 1 }),
  violation: /^liveness: \w has a slow /,
  plant: () => patch(Lag.prototype, { judge: () => false }),
};

const reportsAreIgnored: PlantedBug = {
  name: 'a node ignores reports of lag',
  run: playing(slowReplicaIsAvoided),
  violation: /^waits with a slow .* (that runs all transactions|with clients)/,
  plant: () => patch(Lag.prototype, { onReported() {} }),
};

export const SLOW_REPLICA_BUGS: readonly PlantedBug[] = [lagIsIgnored, reportsAreIgnored];
