/** The pure decisions about the feature level. */
import t from 'tap';
import { type ClusterConfig, parseConfig } from '../../src/membership/config/cluster-config.js';
import { raiseLevel } from '../../src/membership/config/config-changes.js';
import {
  featureLevelOf,
  type LevelSupport,
  levelBlockers,
  parseSupport,
  reachableLevel,
} from '../../src/membership/config/feature-level.js';
import { PARTS } from '../../src/membership/config/move.js';

const upTo = (featureLevelMax: number): LevelSupport => ({ featureLevelMax, holdFeatureLevel: false });
const held = (featureLevelMax: number): LevelSupport => ({ featureLevelMax, holdFeatureLevel: true });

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
    ['the same version', 1, upTo(3), 3],
    ['an older version that supports the next level', 1, upTo(2), 2],
    ['an older version', 1, upTo(1), 1, 'older-version'],
    ['held', 1, held(3), 1, 'held'],
    ['held above the base level', 2, held(3), 2, 'held'],
    ['held and too old', 2, held(2), 2, 'older-version'],
    ['unreachable', 1, undefined, 1, 'unreachable'],
  ];
  for (const [name, current, support, level, reason] of cases) {
    const members = [
      { name: 'a', support: upTo(3) },
      { name: 'b', support },
    ];
    t.equal(reachableLevel(current, members), level, name);
    t.strictSame(levelBlockers(current, members), reason === undefined ? [] : [{ name: 'b', reason }], name);
  }
});

t.test('a greeting without a valid level supports the base level', async (t) => {
  for (const featureLevelMax of [undefined, 0, '2', 2.5])
    t.strictSame(parseSupport({ featureLevelMax }), upTo(1));
  t.strictSame(parseSupport({ ...held(9) }), held(9));
});

t.test(
  'a configuration keeps a level that this version lacks, and is invalid with a malformed one',
  async (t) => {
    t.equal(featureLevelOf(parseConfig({ ...CONFIG })), 1);
    t.equal(parseConfig({ ...CONFIG, featureLevel: 9, acceptors: ['a'] })?.featureLevel, 9);
    for (const featureLevel of [0, '2', null]) t.equal(parseConfig({ ...CONFIG, featureLevel }), undefined);
  },
);

t.test('the level rises only if every member is guarded, and fences no slot', async (t) => {
  const raised = raiseLevel(CONFIG, 2, ['a1', 'b1']);
  t.strictSame(raised, { ...CONFIG, epoch: 8, featureLevel: 2, since: new Array(PARTS).fill(7) });
  t.equal(raiseLevel(CONFIG, 2, ['a1']), CONFIG, 'a member has joined');
  t.equal(raiseLevel(CONFIG, 2, ['a1', 'b0']), CONFIG, 'a member was replaced');
  for (const level of [1, 2]) t.equal(raiseLevel(raised, level, ['a1', 'b1']), raised, `from 2 to ${level}`);
});
