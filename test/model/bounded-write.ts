/**
 * A model of a bounded write that its client has given up on (`src/docs/migration.md`), on one key with three replicas. The coordinator
 * may take any version at any moment, which covers every pause and every clock. The client's revocation commits a tombstone.
 */
import { type Model, replaced } from './search.ts';

export const BOUNDED_WRITE_RULES = [
  'bound the first version',
  'bound the version of a retry',
  'revoke above the bound',
  'refuse versions below the watermark',
] as const;

export const LANDS_LATE = 'a read returns the write after its revocation';

const BOUND = 2;
const TIMES = [1, 2, 3, 4];
const REPLICAS = [0, 1, 2];

interface State {
  /** The time of each replica's record; 0 for none. */
  readonly held: readonly number[];
  readonly watermarks: readonly number[];
  /** The write's versions. Each can reach any replica at any time, directly or by repair. */
  readonly issued: readonly number[];
  readonly revocation: number;
}

export function boundedWriteModel(without?: (typeof BOUNDED_WRITE_RULES)[number]): Model<State> {
  return {
    initial: { held: [0, 0, 0], watermarks: [0, 0, 0], issued: [], revocation: 0 },
    *steps({ held, watermarks, issued, revocation }) {
      const check = issued.length === 0 ? 'bound the first version' : 'bound the version of a retry';
      for (const time of TIMES.filter((each) => each !== revocation && !issued.includes(each))) {
        if (time <= BOUND || without === check) yield [`issue ${time}`, { issued: [...issued, time] }];
        if (revocation !== 0 || (time <= BOUND && without !== 'revoke above the bound')) continue;
        if (held[0]! < time && held[1]! < time)
          yield [`revoke at ${time}`, { revocation: time, held: [time, time, held[2]!] }];
      }
      const isEverywhere = REPLICAS.every((at) => held[at] === revocation || watermarks[at] !== 0);
      for (const at of REPLICAS) {
        const floor = without === 'refuse versions below the watermark' ? 0 : watermarks[at]!;
        for (const time of [...issued, revocation])
          if (time > Math.max(held[at]!, floor))
            yield [`${at} stores ${time}`, { held: replaced(held, at, time) }];
        if (isEverywhere && held[at] === revocation)
          yield [
            `${at} collects`,
            { held: replaced(held, at, 0), watermarks: replaced(watermarks, at, revocation) },
          ];
      }
    },
    violation({ held, issued, revocation }) {
      const reads = REPLICAS.map((omitted) => Math.max(...replaced(held, omitted, 0)));
      return revocation !== 0 && reads.some((time) => issued.includes(time)) ? LANDS_LATE : undefined;
    },
  };
}
