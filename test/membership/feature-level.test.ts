/** The pure decisions about the feature level. */
import t from 'tap';
import { type ClusterConfig, parseConfig } from '../../src/membership/config/cluster-config.ts';
import { raiseLevel } from '../../src/membership/config/config-changes.ts';
import {
  featureLevelOf,
  isBelowFloor,
  type LevelSupport,
  levelBlockers,
  ownSupport,
  parseSupport,
  peerProblem,
  reachableLevel,
  storedLevelOf,
} from '../../src/membership/config/feature-level.ts';
import { PARTS } from '../../src/membership/config/move.ts';

const upTo = (featureLevelMax: number): LevelSupport => ownSupport({ featureLevelMax });
const held = (featureLevelMax: number): LevelSupport =>
  ownSupport({ featureLevelMax, holdFeatureLevel: true });
const withoutFloor = (featureLevelMax: number): LevelSupport => parseSupport({ featureLevelMax });

const CONFIG: ClusterConfig = {
  ...{ clusterId: 'one', epoch: 7, replicas: 3, readQuorum: 0, writeQuorum: 0 },
  members: ['a', 'b'].map((name) => ({
    name,
    identity: `${name}1`,
    address: `${name}:1`,
    weight: 1,
    zone: '',
  })),
};

t.test('the reachable level is the lowest that a member agrees to', async (t) => {
  const cases: [
    name: string,
    current: number,
    other: LevelSupport | undefined,
    level: number,
    reason?: string,
  ][] = [
    ['the same version', 11, upTo(13), 13],
    ['an older version that supports the next level', 11, upTo(12), 12],
    ['an older version', 11, upTo(11), 11, 'older-version'],
    ['held', 11, held(13), 11, 'held'],
    ['held above the floor', 12, held(13), 12, 'held'],
    ['held below the floor', 3, held(13), 11, 'held'],
    ['held and too old', 12, held(12), 12, 'older-version'],
    ['unreachable', 3, undefined, 3, 'unreachable'],
  ];
  for (const [name, current, support, level, reason] of cases) {
    const members = [
      { name: 'a', support: upTo(13) },
      { name: 'b', support },
    ];
    t.equal(reachableLevel(current, members), level, name);
    t.strictSame(levelBlockers(current, members), reason === undefined ? [] : [{ name: 'b', reason }], name);
  }
});

t.test('a greeting without a valid level supports the base level', async (t) => {
  for (const featureLevelMax of [undefined, 0, '2', 2.5])
    t.strictSame(parseSupport({ featureLevelMax }), {
      floor: 1,
      featureLevelMax: 1,
      holdFeatureLevel: false,
    });
  t.strictSame(parseSupport({ ...held(9) }), held(9));
});

t.test(
  'a configuration keeps a level that this version lacks, and is invalid with a malformed one',
  async (t) => {
    t.equal(storedLevelOf(parseConfig({ ...CONFIG })), 1);
    t.equal(parseConfig({ ...CONFIG, featureLevel: 9, acceptors: ['a'] })?.featureLevel, 9);
    for (const featureLevel of [0, '2', null]) t.equal(parseConfig({ ...CONFIG, featureLevel }), undefined);
  },
);

t.test('the level rises only if every member is guarded, and fences no slot', async (t) => {
  const raised = raiseLevel(CONFIG, 2, ['a1', 'b1']);
  t.strictSame(raised, {
    ...CONFIG,
    epoch: 8,
    featureLevel: 2,
    redisBehavior: '7.4',
    since: new Array(PARTS).fill(7),
  });
  t.equal(raiseLevel(CONFIG, 2, ['a1']), CONFIG, 'a member has joined');
  t.equal(raiseLevel(CONFIG, 2, ['a1', 'b0']), CONFIG, 'a member was replaced');
  for (const level of [1, 2]) t.equal(raiseLevel(raised, level, ['a1', 'b1']), raised, `from 2 to ${level}`);
});

t.test('a member behaves as at least the floor', async (t) => {
  const levels = [{}, { featureLevel: 10 }, { featureLevel: 12 }].map(featureLevelOf);
  t.strictSame(levels, [11, 11, 12]);
});

t.test('a peer takes part only if it would behave as the members do', async (t) => {
  const cases: [name: string, featureLevel: number, peer: LevelSupport, problem?: RegExp][] = [
    ['this release below the floor', 3, upTo(12)],
    ['0.8.0 at the floor', 11, withoutFloor(11)],
    ['0.8.0 below the floor', 10, withoutFloor(11), /b would run at feature level 10.*upgrade kvd on b/],
    ['0.7.0 below the floor', 10, withoutFloor(10), /b would run at feature level 10.*upgrade kvd on b/],
    ['0.7.0 at the floor', 11, withoutFloor(10), /supports only level 10: upgrade kvd on b/],
    ['0.8.0 above the floor', 12, withoutFloor(11), /supports only level 11: upgrade kvd on b/],
  ];
  for (const [name, featureLevel, peer, problem] of cases) {
    const found = peerProblem('b', peer, { featureLevel });
    if (problem === undefined) t.equal(found, undefined, name);
    else t.matchStrict(found, problem, name);
  }
});

t.test('a reply to RING shows whether its sender runs below the floor', async (t) => {
  const rings = [{}, { featureLevel: 10 }, { featureLevel: 11 }, { floor: 11 }];
  t.strictSame(rings.map(isBelowFloor), [true, true, false, false]);
});
