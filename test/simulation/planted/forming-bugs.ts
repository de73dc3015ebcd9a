/** The rules that keep `--bootstrap-expect` from forming two clusters. */
import { majority } from '../../../src/membership/config/cluster-config.ts';
import { Forming } from '../../../src/membership/startup/forming.ts';
import { exploreForming, wipeMostFounders } from '../../explorer/forming-exploration.ts';
import { finder } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';

const noConfirmation: PlantedBug = {
  name: 'a founder forms the cluster without waiting for the proposals of the others',
  run: finder('explorer', async (seed) => (await exploreForming(seed)).problems),
  violation: /are in different clusters/,
  plant: () => patch(Forming.prototype, { isUnanimous: () => true }),
};

const majorityForms: PlantedBug = {
  name: 'a majority of the listed nodes forms a cluster while the rest do not reply',
  run: finder('explorer', async (seed) => (await wipeMostFounders(seed)).problems),
  violation: /are in different clusters/,
  plant: () =>
    patch(Forming.prototype, {
      rulesOutCluster: (findings) =>
        findings.filter(({ kind }) => kind === 'founder').length >= majority(findings.length),
    }),
};

export const FORMING_BUGS: readonly PlantedBug[] = [noConfirmation, majorityForms];
