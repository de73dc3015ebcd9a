/** Rules that keep a wrong clock from doing harm. */

import { StallGuard } from '../../../src/gateway/stall-guard.ts';
import { PeerLink } from '../../../src/links/peer-link.ts';
import { CheckedClock } from '../../../src/membership/time/checked-clock.ts';
import { HybridClock } from '../../../src/version/hybrid-clock.ts';
import { clockOfAnotherYear } from '../scenarios/clock-of-another-year.ts';
import { versionsOfAnotherYear } from '../scenarios/versions-of-another-year.ts';
import { wrongClocksExpireNothing } from '../scenarios/wrong-clocks-expire-nothing.ts';
import { playing } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';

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

const EARLY = /^the expiry of .* ms early$/;

const smallErrorsIgnored: PlantedBug = {
  name: 'a node believes its wall clock unless it is a day off',
  run: playing(wrongClocksExpireNothing),
  violation: EARLY,
  plant() {
    return patch(CheckedClock.prototype, {
      wallMs() {
        return this.plausibleMs();
      },
    });
  },
};

const unknownOffsetIsZero: PlantedBug = {
  name: 'a peer whose clock has not been measured counts as agreeing',
  run: playing(wrongClocksExpireNothing),
  violation: EARLY,
  plant() {
    const { check } = CheckedClock.prototype;
    const { get } = Object.getOwnPropertyDescriptor(PeerLink.prototype, 'clockReading')!;
    let ownMs = 0;
    const restoreClock = patch(CheckedClock.prototype, {
      check() {
        ownMs = this.ownWallMs();
        check.call(this);
      },
    });
    const restoreLink = patch(PeerLink.prototype, {
      get clockReading() {
        return this.isLive && this.rttMs < 0 ? { lowMs: ownMs, highMs: ownMs } : get!.call(this);
      },
    });
    return () => {
      restoreLink();
      restoreClock();
    };
  },
};

const firstRequestsNotHeld: PlantedBug = {
  name: 'a starting node sets a TTL before it has heard another clock',
  run: playing(wrongClocksExpireNothing),
  violation: /^the expiry of .* ms (early|late)$/,
  plant: () => patch(StallGuard.prototype, { mustWait: false }),
};

const ttlFromEarliestTime: PlantedBug = {
  name: 'a TTL counts from the earliest of the clocks that disagree',
  run: playing(wrongClocksExpireNothing),
  violation: EARLY,
  plant: () => patch(CheckedClock.prototype, { doubtMs: 0 }),
};

export const CLOCK_BUGS: readonly PlantedBug[] = [
  ownClockBelieved,
  everyClockFollowed,
  smallErrorsIgnored,
  unknownOffsetIsZero,
  firstRequestsNotHeld,
  ttlFromEarliestTime,
];
