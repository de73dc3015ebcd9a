/**
 * The eviction of one key (`src/docs/eviction.md`). The key and the declaration are linearizable registers. The evictor has a copy of each,
 * and may pause for any time between its steps.
 */
import type { Model } from './search.ts';

const DURABLE_LOST = 'a value that was never in the cache survives';
const LOCK_LOST = 'an intent stays until its transaction ends';

/** Each rule, and the invariant that breaks without it. */
export const EVICTION_RULES = {
  'load the declaration': DURABLE_LOST,
  'read the version before the declaration': DURABLE_LOST,
  'delete only that version': DURABLE_LOST,
  'spare a locked key': LOCK_LOST,
} as const;

interface State {
  readonly isDeclared: boolean;
  readonly version: number;
  /** The key has been declared at some time since this version was written. */
  readonly wasDeclared: boolean;
  readonly isLocked: boolean;
  readonly step: number;
  readonly seenVersion: number;
  readonly seesDeclared: boolean;
  readonly broken: string | undefined;
}

const VERSION_MAX = 3;

export function evictionModel(without?: keyof typeof EVICTION_RULES): Model<State> {
  const has = (rule: keyof typeof EVICTION_RULES) => rule !== without;
  const order = has('read the version before the declaration') ? ['read', 'load'] : ['load', 'read'];

  function outcomeOfDelete(state: State): string | undefined {
    if (!state.seesDeclared) return undefined;
    if (has('delete only that version') && state.version !== state.seenVersion) return undefined;
    if (state.isLocked) return has('spare a locked key') ? undefined : LOCK_LOST;
    return state.wasDeclared ? undefined : DURABLE_LOST;
  }

  return {
    initial: {
      isDeclared: true,
      version: 1,
      wasDeclared: true,
      isLocked: false,
      step: 0,
      seenVersion: 0,
      seesDeclared: true,
      broken: undefined,
    },
    *steps(state) {
      const { isDeclared, version, isLocked } = state;
      const step = state.step + 1;
      yield isDeclared
        ? ['withdraw', { isDeclared: false }]
        : ['declare', { isDeclared: true, wasDeclared: true }];
      yield [isLocked ? 'unlock' : 'lock', { isLocked: !isLocked }];
      if (version < VERSION_MAX && !isLocked)
        yield ['write', { version: version + 1, wasDeclared: isDeclared }];
      if (order[state.step] === 'read')
        for (let seenVersion = 1; seenVersion <= version; seenVersion++)
          yield [`read version ${seenVersion}`, { step, seenVersion }];
      else if (order[state.step] === 'load')
        yield ['load', { step, seesDeclared: has('load the declaration') ? isDeclared : state.seesDeclared }];
      else yield ['delete', { step: 0, broken: outcomeOfDelete(state) }];
    },
    violation: ({ broken }) => broken,
  };
}
