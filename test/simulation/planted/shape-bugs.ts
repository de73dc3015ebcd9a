/** Bugs that show only under loads of some kind: quorums that requests name, Redis clients, large values, repairs. */
import { Invocation } from '../../../src/gateway/redis/execution/invocation.ts';
import { ReadQuorum } from '../../../src/replication/coordinator/read-quorum.ts';
import { WriteQuorum } from '../../../src/replication/coordinator/write-quorum.ts';
import { Coordinator } from '../../../src/replication/coordinator.ts';
import { Repairs } from '../../../src/service/cluster/repairs.ts';
import { SlotTrees } from '../../../src/storage/trees/slot-trees.ts';
import type { GivenOptions } from '../options.ts';
import { SHORT } from './checked-bugs.ts';
import { simulated } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';
import { NOT_LINEARIZABLE } from './violations.ts';

/** Replicas are behind now and then, while clients read. */
const BEHIND: GivenOptions = {
  ...SHORT,
  hotKeys: 1,
  coldKeys: 1,
  thinkMs: 5,
  faults: ['isolate'],
  faultEveryMs: 1000,
  faultForMs: 3000,
  virtualSeconds: 10,
};

const oneOfTwoIsBoth: PlantedBug = {
  name: 'a write that both of two replicas must accept is answered after one',
  run: simulated({ ...BEHIND, replicas: 2 }),
  violation: /^weak reads: /,
  plant() {
    const { reset } = WriteQuorum.prototype;
    return patch(WriteQuorum.prototype, {
      reset(replicas, _needed, sent, careful) {
        reset.call(this, replicas, 1, sent, careful);
      },
    });
  },
};

const oneIsTwoOfFour: PlantedBug = {
  name: 'a read that asks two of four replicas is answered from one',
  run: simulated({ ...BEHIND, nodes: 4, replicas: 4 }),
  violation: /^version order: /,
  plant() {
    const { reset } = ReadQuorum.prototype;
    return patch(ReadQuorum.prototype, {
      reset(replicas, needed, linearizable) {
        reset.call(this, replicas, needed === 2 ? 1 : needed, linearizable);
      },
    });
  },
};

const redisReadsOne: PlantedBug = {
  name: 'a GET of a Redis client asks one replica',
  run: simulated({ ...BEHIND, redisClients: 6 }),
  violation: NOT_LINEARIZABLE,
  plant() {
    const { get } = Invocation.prototype;
    return patch(Invocation.prototype, {
      get() {
        get.call(this, 1);
      },
    });
  },
};

const largeIsCut: PlantedBug = {
  name: 'the last byte of a large value is not stored',
  run: simulated({ ...SHORT, thinkMs: 10, largeKeys: 2, largeBytes: 200_000 }),
  violation: /^linearizability: .* damaged/,
  plant() {
    const { put } = Coordinator.prototype;
    return patch(Coordinator.prototype, {
      put(key, value, start, length, ...others) {
        put.call(this, key, value, start, length > 65_536 ? length - 1 : length, ...others);
      },
    });
  },
};

const repairsHang: PlantedBug = {
  name: 'a requested repair is never answered',
  run: simulated({ ...SHORT, repairEveryMs: 1000 }),
  violation: /^liveness: . had not ended its repair/,
  plant: () => patch(Repairs.prototype, { repair: () => new Promise(() => {}) }),
};

const treesMissUpdates: PlantedBug = {
  name: 'hash trees miss some updates, and repairs find differences where there are none',
  run: simulated(SHORT),
  violation: /^repairs: .* slots different/,
  plant() {
    const { replace } = SlotTrees.prototype;
    let updates = 0;
    return patch(SlotTrees.prototype, {
      replace(...update) {
        if (updates++ % 4 > 0) replace.call(this, ...update);
      },
    });
  },
};

export const SHAPE_BUGS: readonly PlantedBug[] = [
  oneOfTwoIsBoth,
  oneIsTwoOfFour,
  redisReadsOne,
  largeIsCut,
  repairsHang,
  treesMissUpdates,
];
