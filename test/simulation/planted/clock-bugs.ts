/** Rules that keep a clock in another year from doing harm. */
import { CheckedClock } from '../../../src/membership/checked-clock.js';
import { HybridClock } from '../../../src/version/hybrid-clock.js';
import { clockOfAnotherYear } from '../scenarios/clock-of-another-year.js';
import { versionsOfAnotherYear } from '../scenarios/versions-of-another-year.js';
import { playing } from './finders.js';
import { type PlantedBug, patch } from './planted-bug.js';

const ownClockBelieved: PlantedBug = {
  name: 'a node believes its wall clock though all others contradict it',
  run: playing(clockOfAnotherYear),
  violation: /^a read at c: expected v, found absent$/,
  plant() {
    return patch(CheckedClock.prototype, {
      wallMs() {
        return this.ownWallMs();
      },
    });
  },
};

const everyClockFollowed: PlantedBug = {
  name: 'the hybrid clock follows any timestamp of a peer',
  run: playing(versionsOfAnotherYear),
  violation: /^years that these are ahead/,
  plant() {
    return patch(HybridClock.prototype, {
      observe(time) {
        if (time > this.current()) this.issue(time);
      },
    });
  },
};

export const CLOCK_BUGS: readonly PlantedBug[] = [ownClockBelieved, everyClockFollowed];
