/** Rules of shared attempts and of forwarding (`src/docs/transactions.md`), each with the interleaving that needs it. */
import { latin1 } from '../../../src/base/bytes.ts';
import { Forwarder } from '../../../src/transactions/forwarding/forwarder.ts';
import { type Holder, Steps } from '../../../src/transactions/protocol/steps.ts';
import { CONFLICT } from '../../../src/transactions/run-end.ts';
import { Attempt } from '../../../src/transactions/sharing/attempt.ts';
import { Locks } from '../../../src/transactions/sharing/locks.ts';
import { Series } from '../../../src/transactions/sharing/series.ts';
import { simulateLossyForwarding } from '../transactions/lossy-forwarding.ts';
import { finder, simulated } from './finders.ts';
import type { HeldStep, Interleaving } from './interleaving.ts';
import { type PlantedBug, patch, undoAll } from './planted-bug.ts';
import { append, appendBoth, bug, get, SMALL_RUN, set } from './transaction-scripts.ts';
import { NOT_SERIALIZABLE } from './violations.ts';

const { confirm, commit, announce } = Attempt.prototype;
const { evict } = Locks.prototype;
const { lock } = Steps.prototype;
const { run: runForwarded, onOffer, settle } = Forwarder.prototype;

/** Until a shared attempt has given up on a slow lock. */
const STRAGGLED_MS = 500;

/** Makes transactions on the same keys share the first attempt of node `a`. */
async function together(run: Interleaving, ...starts: (() => Promise<void>)[]): Promise<void> {
  const beginning = run.hold('begin');
  for (const start of starts) await start();
  await beginning.proceed();
}

/** Node `b` forwards a transaction to `a`. @returns that request, which has not arrived yet. */
async function forward(run: Interleaving): Promise<HeldStep> {
  run.isContended = true;
  const request = run.hold('FORWARD');
  await run.start('b', ...appendBoth('v1'));
  return request;
}

async function replyLost(run: Interleaving): Promise<void> {
  const request = await forward(run);
  await request.takeEffect();
  await request.timeOut();
}

/** The acceptance of an offer is lost, and the arbiter commits another participant. @returns the unanswered request. */
async function acceptanceLost(run: Interleaving): Promise<HeldStep> {
  const [request, offer] = [await forward(run), run.hold('OFFER')];
  await together(
    run,
    () => request.takeEffect(),
    () => run.start('a', ...appendBoth('v2')),
  );
  await offer.takeEffect();
  await offer.timeOut();
  return request;
}

const lateAdmission = bug(
  'a shared attempt admits a participant during its validation',
  NOT_SERIALIZABLE,
  async (run) => {
    const validateX = run.hold('isLocked', 'x');
    await run.start('a', ...appendBoth('v1'));
    await validateX.takeEffect();
    await run.start('b', set('x', 'v2'));
    await run.start('a', get('x'), append('y', 'v3'));
    await validateX.proceed();
  },
  () =>
    patch(Attempt.prototype, {
      async confirm(series) {
        if (!(await confirm.call(this, series))) return false;
        this.batch.admit((job) => this.locks.covers(job));
        await series.runAll(this.batch.participants().filter((each) => !series.runs.has(each)));
        return true;
      },
    }),
);

const watchAtLock = bug(
  'a shared attempt checks each WATCH only against the locked states',
  NOT_SERIALIZABLE,
  (run) => {
    const update = (name: string) => () => run.startAs('watch', 'a', get('x'), ...appendBoth(name));
    return together(run, update('v1'), update('v2'));
  },
  () =>
    patch(Series.prototype, {
      hasWatchChanged(job) {
        return job.hasWatchChanged(this.locks.states);
      },
    }),
);

const earlyResult = bug(
  'a shared attempt answers a participant that writes nothing before the commit',
  NOT_SERIALIZABLE,
  async (run) => {
    const committing = run.hold('commit');
    await together(
      run,
      () => run.start('a', ...appendBoth('v1')),
      () => run.startAs('script', 'a', get('x'), get('y')),
    );
    await run.start('b', get('x'));
    await committing.proceed();
  },
  () =>
    patch(Attempt.prototype, {
      commit(series) {
        for (const [participant, run] of series.runs)
          if (run.writes.size === 0) participant.leave({ kind: 'done', run });
        return commit.call(this, series);
      },
    }),
);

const noRerun = bug(
  'a shared attempt does not run its series again after a participant has left',
  NOT_SERIALIZABLE,
  async (run) => (await acceptanceLost(run)).proceed(),
  () =>
    patch(Series.prototype, {
      get isIntact() {
        return !this.isVoid;
      },
    }),
);

const unknownForFirst = bug(
  'a shared attempt retries its later participants after an indeterminate commit',
  NOT_SERIALIZABLE,
  async (run) => {
    const committing = run.hold('commit');
    const update = (name: string) => () => run.start('a', ...appendBoth(name));
    await together(run, update('v1'), update('v2'));
    await committing.takeEffect();
    await run.start('b', get('x'));
    await committing.timeOut();
  },
  () =>
    patch(Attempt.prototype, {
      announce(decision) {
        if (decision.kind === 'unknown')
          for (const participant of this.batch.participants().slice(1)) participant.leave(CONFLICT);
        announce.call(this, decision);
      },
    }),
);

/** Validation counts the locked keys, so the late lock of `z` hides the loss of `x`. */
const stragglerCounts = bug(
  'a shared attempt counts a lock that arrives after it gave the key up',
  NOT_SERIALIZABLE,
  async (run) => {
    const earlierRelease = run.hold('release', 'x');
    await run.start('a', ...appendBoth('v1'));
    await run.start('a', get('x'), append('y', 'v2'));
    await run.start('a', get('x'), append('z', 'v3'));
    const [lockY, lockZ, validateX] = [
      run.hold('lock', 'y'),
      run.hold('lock', 'z'),
      run.hold('isLocked', 'x'),
    ];
    await earlierRelease.proceed();
    await run.start('b', set('x', 'v4'));
    await run.start('b', set('y', 'v5'));
    await lockY.proceed();
    await run.pass(STRAGGLED_MS);
    await lockZ.proceed();
    await validateX.proceed();
  },
  () => {
    const pastLocking = new Map<Holder, Locks>();
    return undoAll(
      patch(Locks.prototype, {
        evict() {
          pastLocking.set(this.owner, this);
          evict.call(this);
        },
      }),
      patch(Steps.prototype, {
        async lock(key, owner, options) {
          const result = await lock.call(this, key, owner, options);
          if (result.kind === 'locked') pastLocking.get(owner)?.states.set(latin1(key), result.previous);
          return result;
        },
      }),
    );
  },
);

/** Its two bugs show that the ordinary workload shares attempts and forwards transactions. */
const crowded = simulated({ ...SMALL_RUN, delayMs: [1, 10] });

const runsOnLockedStates: PlantedBug = {
  name: 'a shared attempt hides the writes of earlier participants from later ones',
  run: crowded,
  violation: NOT_SERIALIZABLE,
  plant: () =>
    patch(Series.prototype, {
      statesFor() {
        return this.locks.states;
      },
    }),
};

const replyIgnored: PlantedBug = {
  name: 'a forwarded transaction runs again though the arbiter has reported its commit',
  run: crowded,
  violation: NOT_SERIALIZABLE,
  plant: () =>
    patch(Forwarder.prototype, {
      async run(...args) {
        await runForwarded.apply(this, args);
        return undefined;
      },
    }),
};

const noOffer = bug('a forwarded transaction commits without an offer', NOT_SERIALIZABLE, replyLost, () =>
  patch(Attempt.prototype, { async offer() {} }),
);

const acceptsAnyOffer = bug(
  'a forwarded transaction is taken back, and its sender still accepts an offer',
  NOT_SERIALIZABLE,
  async (run) => {
    const request = await forward(run);
    await request.timeOut();
    await request.takeEffect();
  },
  () =>
    patch(Forwarder.prototype, {
      onOffer(offer) {
        onOffer.call(this, offer);
        return true;
      },
    }),
);

const offerNotAborted = bug(
  'a forwarded transaction runs again while the record of its offer is pending',
  NOT_SERIALIZABLE,
  async (run) => {
    const committing = run.hold('commit');
    await replyLost(run);
    await committing.proceed();
  },
  () =>
    patch(Forwarder.prototype, {
      async settle(offer) {
        return (await this.steps.readRecord(offer.id))?.state !== 'pending' && settle.call(this, offer);
      },
    }),
);

const missingIsAborted = bug(
  'a forwarded transaction runs again if the record of its offer is missing',
  NOT_SERIALIZABLE,
  replyLost,
  () =>
    patch(Forwarder.prototype, {
      settle(offer) {
        return settle.call(this, offer).catch(() => false);
      },
    }),
);

const anyRoundConfirms = bug(
  'a forwarded transaction takes the commit of another round for its own',
  NOT_SERIALIZABLE,
  async (run) => {
    const releaseY = run.hold('release', 'y');
    await (await acceptanceLost(run)).timeOut();
    await releaseY.proceed();
  },
  () =>
    patch(Forwarder.prototype, {
      async settle(offer) {
        const record = await this.steps.abort(offer.id);
        return settle.call(this, { ...offer, round: record?.round ?? offer.round });
      },
    }),
);

const lossy = finder('simulator', (seed) =>
  simulateLossyForwarding(seed, { ...SMALL_RUN, delayMs: [1, 10] }),
);

export const SHARING_BUGS: readonly PlantedBug[] = [
  lateAdmission,
  watchAtLock,
  earlyResult,
  noRerun,
  unknownForFirst,
  stragglerCounts,
  runsOnLockedStates,
  replyIgnored,
  noOffer,
  acceptsAnyOffer,
  offerNotAborted,
  missingIsAborted,
  anyRoundConfirms,
  ...[acceptsAnyOffer, missingIsAborted].map((each) => ({
    ...each,
    name: `simulated: ${each.name}`,
    run: lossy,
  })),
];
