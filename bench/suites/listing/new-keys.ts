/** `npm run bench -- new-keys` */
import { randomUUID } from 'node:crypto';
import type { Host } from '../../harness/host.ts';
import { integer, oneOf } from '../../harness/options.ts';
import { DATA, KVD } from '../../harness/shared-options.ts';
import { growthPer } from '../../harness/statistics.ts';
import { defineSuite } from '../../harness/suite.ts';
import { grouped, shown, table } from '../../harness/table.ts';
import { groupIo, preciseGroupCpuUs } from '../../servers/process-cpu.ts';
import { releasedKvd } from '../../servers/releases.ts';
import { scatteredKey } from './queries.ts';
import { createKeys, STORES, type Store } from './stores.ts';

const WITHOUT_INDEX = '0.3.0';
const PREVIOUS = '0.4.0';
/** The nodes compile their code during the first keys. */
const WARM_UP_SHARE = 1 / 10;

export const newKeysSuite = defineSuite({
  name: 'new-keys',
  summary: 'what the ordered index adds to a new key',
  about: `
Writes the same new keys in turns to three nodes each of this build, of release ${PREVIOUS}, and of release
${WITHOUT_INDEX}, which has no index. The figures cover all three nodes and their background work, such as
rewriting the index and merging. Takes about a minute, once the releases are built from git and cached.`,
  options: {
    Load: {
      keys: integer('keys', 300_000, [1000, 50_000_000], 'number of keys; the first tenth warms up'),
      kind: oneOf(
        'kind KIND',
        'session',
        ['session', 'short'],
        'session (session:UUID) or short (user:NUMBER)',
      ),
    },
    Servers: {
      kvd: { ...KVD, help: `measure this dist/cli/kvd.js in place of release ${PREVIOUS}` },
      dataParent: DATA,
    },
  },

  async run({ keys, kind, kvd, dataParent }, host) {
    const builds = [
      { build: `${WITHOUT_INDEX}, no index`, kvd: await releasedKvd(WITHOUT_INDEX, host.shell) },
      {
        build: kvd === undefined ? PREVIOUS : 'other build',
        kvd: kvd ?? (await releasedKvd(PREVIOUS, host.shell)),
      },
      { build: 'this build', kvd: undefined },
    ];
    const load = { keys, isShort: kind === 'short', dataParent };
    const costs = await measureNewKeys(
      builds.map(({ kvd }) => kvd),
      load,
      host,
    );
    return { builds: builds.map(({ build }, i) => ({ build, ...costs[i]! })) };
  },

  report({ builds }, { keys, kind }) {
    const baseUs = builds[0]!.cpuUs;
    return table(builds, [
      [`Per new ${kind} key, up to ${grouped(keys)}`, ({ build }) => build],
      ['CPU', ({ cpuUs }) => shown(cpuUs, (us) => `${us.toFixed(1)} µs`)],
      ['÷ no index', ({ cpuUs }) => shown(cpuUs && baseUs && cpuUs / baseUs, (ratio) => ratio.toFixed(2))],
      ['bytes sent and written', ({ bytes }) => shown(bytes, grouped)],
    ]);
  },
});

/** The CPU time and the bytes per new key of each build. @param kvds undefined for this build. */
export async function measureNewKeys(
  kvds: readonly (string | undefined)[],
  { keys, isShort, dataParent }: { keys: number; isShort: boolean; dataParent: string },
  host: Host,
) {
  const stores: Store[] = [];
  for (const kvd of kvds) stores.push(await STORES.quoral({ dataParent, kvd }, host));
  const keyAt = (i: number) => (isShort ? scatteredKey(i, 0, keys) : `session:${randomUUID()}`);
  const warmUpKeys = Math.round(keys * WARM_UP_SHARE);
  const measuredKeys = keys - warmUpKeys;
  await createKeys(stores, warmUpKeys, keyAt, host);
  const before = stores.map(countersOf);
  await createKeys(stores, measuredKeys, (i) => keyAt(warmUpKeys + i), host);
  return stores.map(countersOf).map(({ cpuUs, bytes }, i) => ({
    cpuUs: growthPer(before[i]!.cpuUs, cpuUs, measuredKeys),
    bytes: growthPer(before[i]!.bytes, bytes, measuredKeys),
  }));
}

function countersOf({ pids }: Store) {
  return { cpuUs: preciseGroupCpuUs(pids), bytes: groupIo(pids, 'wchar') };
}
