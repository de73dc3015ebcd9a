import t from 'tap';
import {
  type AcceptFacts,
  type AcceptVerdict,
  decideAccept,
} from '../../src/replication/replica/accept-rule.ts';

/** A coordinator's write of a newer version to a healthy replica. */
const USUAL: AcceptFacts = {
  order: 1,
  isRepair: false,
  isExchange: false,
  vote: 'granted',
  isSlotIncoming: false,
  mayBeBelowCorrupt: false,
  isBelowWatermark: false,
  mayResurrect: false,
  isBlocked: false,
  hasInheritedPromise: false,
  predatesVote: false,
  spanStatus: 'clear',
  wasUsedAsBase: false,
  wasAccepted: false,
  mayHaveForgotten: false,
};

const SAME = { order: 0 };
const OLDER = { order: -1 };
const REPAIR = { isRepair: true };
const EXCHANGE = { isRepair: true, isExchange: true };
const RECOVERING = { vote: 'lost' } as const;
const INCOMING = { vote: 'incoming', isSlotIncoming: true } as const;
const BLOCKED = { isBlocked: true, spanStatus: 'skippable' } as const;
const PROMISED = { spanStatus: 'skippable' } as const;
const OWN_BALLOT = { spanStatus: 'own' } as const;
const ANCIENT = { isBelowWatermark: true };

const CASES: readonly [name: string, facts: readonly Partial<AcceptFacts>[], verdict: AcceptVerdict][] = [
  ['a newer write', [], 'store'],
  ['a newer write to a recovering replica', [RECOVERING], 'store'],
  ['a write that a corrupt record may exceed', [{ mayBeBelowCorrupt: true }], 'corrupt'],
  ['a repair that a corrupt record may exceed', [EXCHANGE, { mayBeBelowCorrupt: true }], 'corrupt'],

  ['the held version', [SAME], 'accepted'],
  ['the held version, below a promise and the watermark', [SAME, BLOCKED, ANCIENT], 'accepted'],
  ['the held version on a recovering replica', [SAME, RECOVERING], 'unsure'],
  ['a repair with the held version on a recovering replica', [SAME, RECOVERING, REPAIR], 'accepted'],

  ['a write below the watermark', [ANCIENT], 'too-old'],
  ['a blocked write below the watermark', [ANCIENT, BLOCKED], 'too-old'],
  ['a repair below the watermark', [ANCIENT, REPAIR], 'store'],
  ['a repair that could resurrect a key', [ANCIENT, REPAIR, { mayResurrect: true }], 'collected'],

  ['a write below a promise', [BLOCKED], 'blocked'],
  ['a blocked write that was used as a base', [BLOCKED, { wasUsedAsBase: true }], 'blocked-unsure'],
  ['a blocked write to an incoming slot', [BLOCKED, INCOMING], 'blocked-unsure'],
  [
    'a write below an inherited promise',
    [BLOCKED, RECOVERING, { hasInheritedPromise: true }],
    'blocked-unsure',
  ],
  ['a blocked write to a recovering replica', [BLOCKED, RECOVERING], 'blocked'],
  ['a blocked repair to an incoming slot', [BLOCKED, REPAIR, INCOMING], 'blocked'],
  ['blocked anti-entropy', [BLOCKED, EXCHANGE], 'blocked'],
  ['blocked anti-entropy to a recovering replica', [BLOCKED, EXCHANGE, RECOVERING], 'store'],
  [
    'blocked anti-entropy to a replica that has just started',
    [BLOCKED, EXCHANGE, { vote: 'unconfirmed' }],
    'blocked',
  ],

  ['an older write', [OLDER], 'stale'],
  ['an older write that a promise may have skipped', [OLDER, PROMISED], 'stale-passed'],
  ['an older repair', [OLDER, REPAIR, RECOVERING, OWN_BALLOT, { wasAccepted: true }], 'stale'],
  ['an older write that a repair delivered', [OLDER, { wasAccepted: true }], 'accepted'],
  ['an older write after a restart', [OLDER, { mayHaveForgotten: true }], 'unsure'],
  [
    'an older write after a restart and a promise',
    [OLDER, PROMISED, { mayHaveForgotten: true }],
    'unsure-passed',
  ],
  [
    'an older write delivered since a restart',
    [OLDER, { mayHaveForgotten: true, wasAccepted: true }],
    'accepted',
  ],
  ['an older write to a recovering replica', [OLDER, RECOVERING, { wasAccepted: true }], 'unsure'],
  ['an older write to an incoming slot', [OLDER, INCOMING], 'unsure-passed'],
  ['an older write that was used as a base', [OLDER, { wasUsedAsBase: true, wasAccepted: true }], 'unsure'],
  [
    'an older proposal of a promised ballot',
    [OLDER, OWN_BALLOT, { mayHaveForgotten: true }],
    'accepted-as-promised',
  ],
  ['a promised ballot on a recovering replica', [OLDER, OWN_BALLOT, RECOVERING], 'unsure'],
  ['a promised ballot, used as a base', [OLDER, OWN_BALLOT, { wasUsedAsBase: true }], 'unsure'],
  ['an older write that a new owner may have copied', [OLDER, { predatesVote: true }], 'unsure-passed'],
];

t.test('the accept rule gives each case its verdict', async (t) => {
  for (const [name, facts, verdict] of CASES)
    t.equal(decideAccept(Object.assign({}, USUAL, ...facts)), verdict, name);
});

t.test('a newer write reads only the facts that are cheap to look up', async (t) => {
  const read: string[] = [];
  const facts = new Proxy(USUAL, {
    get(target, name: keyof AcceptFacts) {
      read.push(name);
      return target[name];
    },
  });
  decideAccept(facts);
  t.strictSame(read.sort(), ['isBelowWatermark', 'isBlocked', 'isRepair', 'mayBeBelowCorrupt', 'order']);
});
