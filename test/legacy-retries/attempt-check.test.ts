/** Whether a request with a legacy id runs, given the reports of the replicas that have promised. */

import t from 'tap';
import { AttemptCheck } from '../../src/legacy-retries/attempt-check.js';
import { CHECKED_ID_BYTES } from '../../src/legacy-retries/attempt-table.js';
import { CALL_NOTE } from '../../src/legacy-retries/rpcs.js';
import type { ReplicaPeer } from '../../src/replication/peer.js';
import type { Body } from '../../src/wire/body.js';
import { type ReplicaRig, replicaRig } from '../replication/replica-rig.js';
import { callOver } from '../support/peer-rpcs.js';
import { legacyReplica } from './legacy-replica.js';

const BALLOT = { time: 50, node: 2 };
const EARLIER = [40, 4, null, false];
const CALL = new Uint8Array(CHECKED_ID_BYTES).fill(7);
/** How many milliseconds ago the client first sent the request. */
const AGE_MS = 1000;

/** A replica's response to an announcement, or none if its link is lost. */
type Says = Body | 'lost';

interface Asked {
  readonly check: AttemptCheck;
  readonly verdict: (isRetry?: boolean) => string | undefined;
}

/** Three replicas, of which the first two have promised. */
function asked(rig: ReplicaRig, says: readonly Says[][]): Asked {
  const owners = says.map(
    (answers) =>
      ({
        isSelf: false,
        isLive: true,
        call: callOver(async (type) => {
          t.equal(type, CALL_NOTE.type);
          const answer = answers.shift()!;
          if (answer === 'lost') throw new Error('the link is gone');
          return answer;
        }),
      }) as unknown as ReplicaPeer,
  );
  const check = new AttemptCheck(legacyReplica(rig), () => {});
  check.begin([CALL], rig.key('k'), BALLOT, owners);
  for (const place of owners.keys()) check.announce(place);
  const verdict = (isRetry = false): string | undefined => {
    const sent = { bytes: CALL, sentMs: rig.clock.monotonicMs() - AGE_MS, isRetry };
    return check.judge((place) => place < 2, true, [sent])?.[0]?.kind;
  };
  return { check, verdict };
}

const knows = (knownFor: number): Body => ({ knownFor, tries: [[]] });
const ALL = knows(10_000);
const HEARD = { knownFor: 10_000, tries: [[EARLIER]] };

for (const [title, first, second, isRetry, expected] of [
  ['no replica knows it', ALL, ALL, false, 'run'],
  ['no replica knows it, and all have heard of its first try', ALL, ALL, true, 'run'],
  ['one has restarted since it came', ALL, knows(AGE_MS - 1), false, 'late'],
  ['one had restarted right before it came', ALL, knows(AGE_MS), false, 'run'],
  ['one had restarted while its first try may have been in flight', ALL, knows(AGE_MS), true, 'open'],
  ['one report was lost', ALL, 'lost', false, 'late'],
] as const)
  t.test(`${title}: ${expected}`, async (t) => {
    const { verdict } = asked(await replicaRig(), [[first], [second], [ALL]]);
    t.equal(verdict(isRetry), undefined, 'first it has to hear them');
    await new Promise(setImmediate);
    t.equal(verdict(isRetry), expected);
  });

const ANSWER = Uint8Array.of(0x80);
const LATER = [45, 4];

for (const [title, tries, taken, expected] of [
  ['its only replica has taken it', [[40, 4, ANSWER, false, 1]], [40], 'done 40'],
  ['its only replica has not', [[40, 4, ANSWER, false, 1]], [], 'run'],
  ['one of two had taken it, and is left alone', [[40, 4, ANSWER, false, 2]], [40], 'open'],
  [
    'it was tried again, which took effect',
    [
      [40, 4, ANSWER, false, 1],
      [...LATER, ANSWER, false, 1],
    ],
    [40, 45],
    'done 45',
  ],
  [
    'a retry was only proposed, and the first attempt was committed afterwards',
    [
      [40, 4, ANSWER, false, 1],
      [...LATER, ANSWER, false, 1],
    ],
    [40],
    'done 40',
  ],
  [
    'it was to be tried again, but nothing was proposed',
    [
      [40, 4, ANSWER, false, 1],
      [...LATER, null, false, 1],
    ],
    [40],
    'done 40',
  ],
] as const)
  t.test(`${title}: ${expected}`, async (t) => {
    const rig = await replicaRig();
    const said = { knownFor: 10_000, tries: [tries] };
    const call = callOver(async (type, { version }) =>
      type === CALL_NOTE.type
        ? said
        : {
            ...said,
            fate: (taken as readonly number[]).includes((version as number[])[0]!) ? 'taken' : 'never',
          },
    );
    const check = new AttemptCheck(legacyReplica(rig), () => {});
    check.begin([CALL], rig.key('k'), BALLOT, [
      { isSelf: false, isLive: true, call } as unknown as ReplicaPeer,
    ]);
    check.announce(0);
    const sent = { bytes: CALL, sentMs: rig.clock.monotonicMs(), isRetry: false };
    let verdict = check.judge(() => true, true, [sent]);
    for (let i = 0; i < 5 && verdict === undefined; i++) {
      await new Promise(setImmediate);
      verdict = check.judge(() => true, true, [sent]);
    }
    const [first] = verdict ?? [];
    t.equal(first?.kind === 'done' ? `done ${first.version.time}` : first?.kind, expected);
  });

t.test('a repeated promise request needs a new report from the replica', async (t) => {
  const rig = await replicaRig();
  const { check, verdict } = asked(rig, [
    [ALL],
    [ALL, { knownFor: 10_000, tries: [[[60, 4, null, false]]] }],
    [ALL],
  ]);
  await new Promise(setImmediate);
  t.equal(verdict(), 'run');
  check.announce(1);
  t.equal(verdict(), undefined, 'what it said before counts no more');
  await new Promise(setImmediate);
  t.equal(verdict(), 'open', 'it knows of a later try now');
});

t.test('a response to an earlier announcement is ignored', async (t) => {
  const rig = await replicaRig();
  const { check, verdict } = asked(rig, [[ALL], [ALL, HEARD, ALL], [ALL]]);
  check.announce(1);
  check.announce(1);
  await new Promise(setImmediate);
  t.equal(verdict(), 'run');
});
