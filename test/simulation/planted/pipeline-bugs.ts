/** The rules that keep the order of a connection's commands, other than those of groups. */
import { HeldCommands } from '../../../src/gateway/redis/pipeline/held-commands.ts';
import { Comparison } from '../../../src/replication/coordinator/comparison.ts';
import { Witness } from '../../../src/replication/coordinator/witness.ts';
import { HeldVersions } from '../../../src/replication/replica/held-versions.ts';
import { Presence } from '../../../src/scheduling/presence.ts';
import { Service } from '../../../src/service/service.ts';
import {
  READS_DURING_AN_MSET,
  WRITE_THAT_TIMES_OUT,
  WRITES_DURING_A_COMPARISON,
} from '../pipelines/scripts.ts';
import { racing, simulated } from './finders.ts';
import { type PlantedBug, patch, withPatch } from './planted-bug.ts';

const CALM = simulated({
  pipelines: true,
  isAlone: true,
  nodes: 5,
  replicas: 3,
  delayMs: [0.1, 10],
  changeEveryMs: 0,
  virtualSeconds: 8,
  faults: [],
});

export const PIPELINE_BUGS: readonly PlantedBug[] = [
  {
    name: 'pipelines: a comparison does not check an absent key again',
    run: racing(WRITES_DURING_A_COMPARISON),
    violation: /^a command on several keys is not atomic/,
    plant: () =>
      withPatch(Comparison.prototype, 'onAnswers', () =>
        patch(HeldVersions.prototype, { lacks: () => true }),
      ),
  },
  {
    name: 'pipelines: reads that no one comparison has confirmed make no second pass',
    run: CALM,
    violation: /^pipelines: (acknowledged commands are out of order|a command on several keys is not atomic)/,
    plant() {
      const step = { peer: {}, number: 0 };
      return patch(Witness.prototype, { takeStep: () => step });
    },
  },
  {
    name: 'pipelines: MSET writes its keys one by one',
    run: racing(READS_DURING_AN_MSET),
    violation: /^a command on several keys is not atomic/,
    plant: () => patch(Service.prototype, { mayWriteAtomically: () => false }),
  },
  {
    name: 'pipelines: held commands run behind an indeterminate one',
    run: racing(WRITE_THAT_TIMES_OUT),
    violation: /^a command ran behind an unknown outcome/,
    plant: () => patch(HeldCommands.prototype, { abortBehind() {} }),
  },
  {
    name: 'pipelines: the commands of a closed connection get no grace',
    run: CALM,
    violation: /^pipelines: a closed connection has lost commands/,
    plant: () =>
      patch(Presence.prototype, {
        get hasDropped() {
          return (this as unknown as Presence).hasLeft;
        },
      }),
  },
];
