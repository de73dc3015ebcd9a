/** `npm run bench -- listing` */

import type { Clock } from '../../../src/ports/clock.ts';
import { pause } from '../../../src/ports/pause.ts';
import type { Host } from '../../harness/host.ts';
import { decimal, integer, type Values } from '../../harness/options.ts';
import { DATA, selection } from '../../harness/shared-options.ts';
import { growthPer, median } from '../../harness/statistics.ts';
import { defineSuite } from '../../harness/suite.ts';
import { duration, grouped, shown, table } from '../../harness/table.ts';
import { ETCD } from '../../servers/etcd-group.ts';
import { preciseGroupCpuUs } from '../../servers/process-cpu.ts';
import { programVersion } from '../../servers/server-process.ts';
import { QUERIES, runQuery, scatteredKey } from './queries.ts';
import { createKeys, STORES, type Store } from './stores.ts';

const ROUNDS = 5;
/** The nodes compile their code during the first listings. */
const WARM_UP_TURNS = 20;
const IDLE_CHECK_MS = 100;
const IDLE_CHECKS_MAX = 1200;
const IDLE_CORES = 0.3;

const OPTIONS = {
  Load: {
    keys: integer('keys', 3_000_000, [10_000, 50_000_000], 'the larger size; the smaller is a tenth of it'),
    durationS: decimal('duration SECONDS', 0.5, [0.01, 60], 'measured time per turn'),
  },
  Servers: {
    stores: selection('LIST', 'store', Object.keys(STORES), 'run only these stores: quoral,etcd'),
    dataParent: DATA,
  },
};

export const listingSuite = defineSuite({
  name: 'listing',
  summary: 'listing by prefix at two sizes, beside etcd',
  about: `
Lists random prefixes, one request at a time, on three Quoral nodes and on three etcd members in turns.
An error or a wrong result ends the run. Takes about seven minutes, most of them to write the keys.
Requires etcd on the PATH, except with --only quoral.`,
  options: OPTIONS,

  async run(values, host) {
    const etcdVersion = values.stores.includes('etcd') ? programVersion(ETCD) : null;
    return { etcdVersion, listings: await compareListings(values, host) };
  },

  report: ({ listings }) =>
    table(listings, [
      [`Medians of ${ROUNDS} turns`, ({ title }) => title],
      ['among', ({ keys }) => grouped(keys)],
      ['store', ({ store }) => store],
      ['latency', ({ latencyUs }) => shown(latencyUs, duration)],
      ['CPU of all servers', ({ cpuUs }) => shown(cpuUs, duration)],
    ]),
});

async function compareListings(values: Values<typeof OPTIONS>, host: Host) {
  const chosen = Object.entries(STORES).filter(([name]) => values.stores.includes(name));
  const stores: Store[] = [];
  for (const [, start] of chosen) stores.push(await start(values, host));
  const rows = [];
  let created = 0;
  for (const keys of [Math.round(values.keys / 10), values.keys]) {
    await createKeys(stores, keys - created, (i) => scatteredKey(i, created, keys), host);
    created = keys;
    for (const store of stores)
      await repeat(
        () => runQuery(store, QUERIES[0], keys),
        store,
        WARM_UP_TURNS * values.durationS,
        host.shell.clock,
      );
    for (const query of QUERIES) {
      const turns = stores.map((): Turn[] => []);
      for (let round = 0; round <= ROUNDS; round++)
        for (const [i, store] of stores.entries()) {
          await untilIdle(stores, host);
          const turn = await repeat(
            () => runQuery(store, query, keys),
            store,
            values.durationS,
            host.shell.clock,
          );
          // The first round warms up.
          if (round > 0) turns[i]!.push(turn);
        }
      for (const [i, [store]] of chosen.entries()) {
        const medianOf = (figure: keyof Turn) => median(turns[i]!.map((turn) => turn[figure]));
        rows.push({
          title: query.title,
          keys,
          store,
          latencyUs: medianOf('latencyUs'),
          cpuUs: medianOf('cpuUs'),
        });
      }
    }
  }
  return rows;
}

/** Otherwise a turn would measure the scrub, which starts after five minutes, or etcd's garbage collector. */
async function untilIdle(stores: readonly Store[], { shell }: Host): Promise<void> {
  const pids = stores.flatMap((store) => store.pids);
  for (let check = 0; check < IDLE_CHECKS_MAX; check++) {
    const beforeUs = preciseGroupCpuUs(pids);
    await pause(shell.clock, IDLE_CHECK_MS);
    if ((growthPer(beforeUs, preciseGroupCpuUs(pids), IDLE_CHECK_MS * 1000) ?? 0) < IDLE_CORES) return;
  }
  shell.say('the servers are still busy; measuring anyway');
}

interface Turn {
  readonly latencyUs: number | null;
  readonly cpuUs: number | null;
}

async function repeat(
  operation: () => Promise<void>,
  { pids }: Store,
  durationS: number,
  clock: Clock,
): Promise<Turn> {
  const latenciesUs: number[] = [];
  const beforeUs = preciseGroupCpuUs(pids);
  const endMs = clock.monotonicMs() + durationS * 1000;
  do {
    const startMs = clock.monotonicMs();
    await operation();
    latenciesUs.push((clock.monotonicMs() - startMs) * 1000);
  } while (clock.monotonicMs() < endMs);
  return {
    latencyUs: median(latenciesUs),
    cpuUs: growthPer(beforeUs, preciseGroupCpuUs(pids), latenciesUs.length),
  };
}
