/** What the planted bugs of transactions share. Each breaks a rule of `src/docs/transactions.md` in an interleaving that needs it. */

import { Steps } from '../../../src/transactions/protocol/steps.ts';
import { markOf } from '../../support/appends.ts';
import type { GivenOptions } from '../options.ts';
import type { Step } from '../transactions/port.ts';
import { type HeldStep, type Interleaving, interleaved } from './interleaving.ts';
import { type PlantedBug, patch, undoAll } from './planted-bug.ts';

const { begin } = Steps.prototype;

export const get = (key: string): Step => ({ kind: 'get', key });
export const set = (key: string, name: string, ttlMs = 0): Step => ({
  kind: 'set',
  key,
  value: `${name};`,
  ttlMs,
});
export const append = (key: string, name: string): Step => ({ kind: 'append', key, value: markOf(name) });
export const appendBoth = (name: string): Step[] => [append('x', name), append('y', name)];

export function bug(
  name: string,
  violation: RegExp,
  script: (run: Interleaving) => Promise<void>,
  plant: () => () => void,
): PlantedBug {
  return { name, run: interleaved(script), violation, plant };
}

/** Commits a transaction through node `a`, and holds back the release of `y`. */
export async function commitWithoutRelease(run: Interleaving, name: string): Promise<HeldStep> {
  const releaseY = run.hold('release', 'y');
  await run.start('a', ...appendBoth(name));
  return releaseY;
}

/** Gives a planted bug the steps of a running node, which the patched class cannot reach by itself. */
export function withLiveSteps(plant: (live: () => Steps) => () => void): () => void {
  let live: Steps;
  return undoAll(
    plant(() => live),
    patch(Steps.prototype, {
      begin(...args) {
        live = this;
        return begin.apply(this, args);
      },
    }),
  );
}

/** A calm, small run, for the bugs that show that the checkers of a whole run see transactions. */
export const SMALL_RUN: GivenOptions = {
  transactions: true,
  nodes: 3,
  virtualSeconds: 10,
  faults: [],
  changeEveryMs: 0,
  repairEveryMs: 0,
};
