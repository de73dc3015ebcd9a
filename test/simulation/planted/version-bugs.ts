/** Rules of versions, and of those that a replica keeps for its uncached records. */
import { LoggedVersions } from '../../../src/storage/records/logged-versions.ts';
import { HybridClock } from '../../../src/version/hybrid-clock.ts';
import { COUNTER_LIMIT } from '../../../src/version/version.ts';
import { type GivenOptions, TINY_CACHE_BYTES } from '../options.ts';
import { SHORT } from './checked-bugs.ts';
import { simulated } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';

const EVICTING: GivenOptions = {
  ...SHORT,
  cacheBytes: TINY_CACHE_BYTES,
  changeEveryMs: 0,
  faults: ['one-way', 'slow-link', 'bit-flip'],
  faultEveryMs: 400,
};

const STALE_READ = /^(linearizability|version order): /;

const outlivesWrite: PlantedBug = {
  name: 'the logged version of a key outlives a write',
  run: simulated(EVICTING),
  violation: STALE_READ,
  plant: () => patch(LoggedVersions.prototype, { delete() {} }),
};

const confirmsAnyVersion: PlantedBug = {
  name: 'a replica confirms any version of an uncached record',
  run: simulated(EVICTING),
  violation: STALE_READ,
  plant: () => patch(LoggedVersions.prototype, { has: () => true }),
};

const issuedTwice: PlantedBug = {
  name: 'a node issues one version for several keys',
  run: simulated(SHORT),
  violation: /^unique versions: /,
  plant() {
    const { issue } = HybridClock.prototype;
    return patch(HybridClock.prototype, {
      issue(atLeast) {
        const time = issue.call(this, atLeast);
        const rounded = time - (time % (100 * COUNTER_LIMIT));
        return rounded > atLeast ? rounded : time;
      },
    });
  },
};

export const VERSION_BUGS: readonly PlantedBug[] = [outlivesWrite, confirmsAnyVersion, issuedTwice];
