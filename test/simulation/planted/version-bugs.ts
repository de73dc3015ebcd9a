/** Rules of the versions that a replica keeps for its uncached records. */
import { LoggedVersions } from '../../../src/storage/logged-versions.js';
import { type GivenOptions, TINY_CACHE_BYTES } from '../options.js';
import { SHORT } from './checked-bugs.js';
import { simulated } from './finders.js';
import { type PlantedBug, patch } from './planted-bug.js';

const EVICTING: GivenOptions = {
  ...SHORT,
  engine: 'log',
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

export const VERSION_BUGS: readonly PlantedBug[] = [outlivesWrite, confirmsAnyVersion];
