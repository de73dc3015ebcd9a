/** The choice of the configuration acceptors, and the validation of a stored choice. */
import t from 'tap';
import { type ClusterConfig, type Member, parseConfig } from '../../src/membership/config/cluster-config.ts';
import { acceptorsOf, criticalZones, withAcceptors } from '../../src/membership/config/config-acceptors.ts';
import { FLOOR_LEVEL } from '../../src/membership/config/feature-level.ts';
import { firstConfig } from '../../src/membership/startup/founders.ts';
import { fc } from '../support/fast-check.ts';
import { level3Acceptors } from './acceptors/level3-agreement.ts';

/** Members in joining order. The first letter of a name is the zone; `-` marks a leaving member, and `!` a dead one. */
function configOf(text: string, featureLevel = 4): ClusterConfig {
  const members = text.split(' ').map((word): Member => {
    const name = word.replace(/[-!]/, '');
    const member = { name, identity: name, address: `${name}:1`, weight: 1, zone: name[0]! };
    return word === name ? member : { ...member, leaving: word.endsWith('!') ? 'dead' : 'alive' };
  });
  const quorums = { replicas: 3, readQuorum: 0, writeQuorum: 0 };
  return withAcceptors({ clusterId: 'one', epoch: 7, ...quorums, members, featureLevel });
}

function survivesAnyZone(acceptors: readonly Member[]): boolean {
  const inZone = (zone: string): number => acceptors.filter((member) => member.zone === zone).length;
  return acceptors.length > 0 && acceptors.every(({ zone }) => 2 * inZone(zone) < acceptors.length);
}

function subsetsOf<T>(items: readonly T[]): T[][] {
  return Array.from({ length: 2 ** items.length }, (_, mask) => items.filter((_, i) => (mask >> i) & 1));
}

const MEMBER_LISTS = fc
  .array(fc.tuple(fc.constantFrom(...'aaabbcde'), fc.constantFrom('', '', '', '', '', '-', '!')), {
    minLength: 1,
    maxLength: 9,
    size: 'max',
  })
  .map((members) => members.map(([zone, mark], i) => `${zone}${i}${mark}`).join(' '));

t.test('acceptors are spread over zones, and the oldest member of a zone comes first', async (t) => {
  const cases: [members: string, acceptors: string, critical: string][] = [
    ['a1', 'a1', ''],
    ['a1 a2 a3 a4', 'a1 a2 a3', ''],
    ['a1 a2 a3 a4 a5 a6', 'a1 a2 a3 a4 a5', ''],
    ['a1 b1', 'a1 b1', 'a b'],
    ['a1 a2 a3 b1', 'a1 a2 b1', 'a'],
    ['a1 a2 a3 b1 b2 b3', 'a1 a2 a3 b1 b2', 'a'],
    ['a1 a2 b1 c1', 'a1 b1 c1', ''],
    ['a1 a2 b1 b2 c1', 'a1 a2 b1 b2 c1', ''],
    ['a1 a2 a3 a4 b1 c1', 'a1 b1 c1', ''],
    ['a1 a2 a3 b1 c1 d1', 'a1 a2 b1 c1 d1', ''],
    ['a1 a2 a3 b1 b2 b3 c1 c2 c3', 'a1 a2 b1 b2 c1', ''],
    ['a1 b1 c1 d1 e1 f1', 'a1 b1 c1 d1 e1', ''],
    ['a1! a2 b1 c1', 'a2 b1 c1', ''],
    ['a1 a2 b1 c1-', 'a1 a2 b1', 'a'],
    ['a1! a2- a3', 'a2 a3', ''],
  ];
  for (const [members, acceptors, critical] of cases) {
    const config = configOf(members);
    t.strictSame(
      [config.acceptors?.join(' '), criticalZones(config).join(' ')],
      [acceptors, critical],
      members,
    );
  }
});

t.test('the acceptors survive the loss of any zone whenever some of the staying members would', async (t) => {
  const outcomes = new Set<string>();
  await fc.assert(
    fc.property(MEMBER_LISTS, (members) => {
      const config = configOf(members);
      const acceptors = acceptorsOf(config);
      const staying = config.members.filter(({ leaving }) => leaving === undefined);
      // If every member is leaving, all of them are candidates.
      const candidates = staying.length > 0 ? staying : config.members;
      const safeSizes = subsetsOf(candidates)
        .filter(survivesAnyZone)
        .map(({ length }) => length);
      outcomes.add(`${survivesAnyZone(acceptors) ? 'safe' : 'unsafe'} ${acceptors.length}`);
      if (safeSizes.length === 0) return acceptors.length === level3Acceptors(config.members).length;
      return (
        survivesAnyZone(acceptors) &&
        acceptors.every((member) => candidates.includes(member)) &&
        acceptors.length === (safeSizes.includes(5) ? 5 : 3)
      );
    }),
    { numRuns: 500, examples: [['b0! a1! a2- a3- d4-']] },
  );
  for (const outcome of ['safe 3', 'safe 5', 'unsafe 2', 'unsafe 3']) t.ok(outcomes.has(outcome), outcome);
});

t.test('below level 4 the acceptors are those of older versions, and are not stored', async (t) => {
  for (const members of await fc.sample(MEMBER_LISTS, { numRuns: 40 })) {
    const config = configOf(members, 3);
    t.strictSame(
      [acceptorsOf(config), config.acceptors],
      [level3Acceptors(config.members), undefined],
      members,
    );
  }
});

t.test('the first configuration of several founders has spread acceptors', async (t) => {
  const { members, ...settings } = configOf('a1 a2 b1 c1');
  const founders = members.map((member) => ({ ...settings, member, count: 4, featureLevel: FLOOR_LEVEL }));
  t.strictSame(firstConfig(founders, 'one').acceptors, ['a1', 'b1', 'c1']);
});

t.test('a node uses the stored acceptors, even if it would have chosen others', async (t) => {
  const config = parseConfig({ ...configOf('a1 a2 b1 c1'), acceptors: ['a1', 'a2', 'c1'] })!;
  t.strictSame(
    acceptorsOf(config).map(({ name }) => name),
    ['a1', 'a2', 'c1'],
  );
});

t.test('a configuration with invalid acceptors is refused', async (t) => {
  const config = configOf('a1 a2 b1 c1');
  t.strictSame(parseConfig({ ...config }), config);
  for (const acceptors of [undefined, null, 'a1', {}, [], ['a1', 'a1', 'b1'], ['a1', 'b1', 'x'], [0]])
    t.equal(parseConfig({ ...config, acceptors }), undefined, `${JSON.stringify(acceptors)}`);
  for (const featureLevel of [undefined, 3])
    t.equal(parseConfig({ ...config, featureLevel }), undefined, `stored at level ${featureLevel}`);
});
