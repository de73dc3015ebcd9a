/** `npm run bench -- regions` */
import { decimal, integer } from '../../harness/options.ts';
import { DATA, KVD, LATENCY, selection } from '../../harness/shared-options.ts';
import { allKnown, errorCount } from '../../harness/statistics.ts';
import { defineSuite } from '../../harness/suite.ts';
import { type Column, grouped, shown, table } from '../../harness/table.ts';
import { errorLines } from '../../load/outcomes.ts';
import { DelayedLinks } from '../../servers/delayed-links.ts';
import { ETCD, timingFlags } from '../../servers/etcd-group.ts';
import { programVersion } from '../../servers/server-process.ts';
import { OPERATION_TIMEOUT_MS } from '../compare/kill-timeline.ts';
import { measureRegions, type OperationResult, REGIONS } from './phases.ts';
import { STORES } from './stores.ts';

type Row = OperationResult & { readonly store: string };

export const regionsSuite = defineSuite({
  name: 'regions',
  summary: 'latency from three regions, beside etcd',
  about: `
Delays the links between three Quoral nodes, and then between three etcd members. A client beside each
server sends gets, sets, increments and transactions of two keys. Then one server is paused, as if its
region were cut off. A wrong result or a lost write ends the run. Takes about a minute.
Requires etcd on the PATH, except with --only quoral.`,
  options: {
    Load: {
      rate: integer('rate', 10, [1, 100], 'operations per second of each kind, in each region'),
      durationS: decimal('duration SECONDS', 10, [0.1, 600], 'measured time before the loss, and after it'),
    },
    Servers: {
      stores: selection('LIST', 'store', Object.keys(STORES), 'run only these stores: quoral,etcd'),
      roundTripMs: LATENCY,
      kvd: KVD,
      dataParent: DATA,
    },
  },

  async run(settings, host) {
    const { stores, roundTripMs, dataParent, kvd } = settings;
    const etcdVersion = stores.includes('etcd') ? programVersion(ETCD) : null;
    const healthy: Row[] = [];
    const degraded: Row[] = [];
    for (const [store, start] of Object.entries(STORES).filter(([name]) => stores.includes(name))) {
      host.shell.say(`measuring ${store}`);
      const phases = await host.scoped(async () => {
        const links = host.track(new DelayedLinks(roundTripMs));
        return measureRegions(await start({ links, dataParent, kvd }, host), settings, host.shell.clock);
      });
      healthy.push(...phases.healthy.map((row) => ({ store, ...row })));
      degraded.push(...phases.degraded.map((row) => ({ store, ...row })));
    }
    return { etcdVersion, healthy, degraded };
  },

  isComplete: ({ healthy }) =>
    healthy.every(({ regions }) => regions.every(({ operations }) => operations > 0)),

  report: ({ etcdVersion, healthy, degraded }, { roundTripMs, rate }) => [
    `A round trip between regions takes ${roundTripMs} ms. Writes are fsynced, and go to new keys. Times are in ms.`,
    ...phaseLines('All regions', healthy, REGIONS),
    ...phaseLines('Region A lost', degraded, REGIONS.slice(1)),
    '',
    `Region A has etcd's leader and Quoral's arbiter. Clients time out after ${OPERATION_TIMEOUT_MS / 1000} s.`,
    `gap: a region's longest time between successful responses; it sends one request every ${grouped(1000 / rate)} ms.`,
    ...(etcdVersion === null
      ? []
      : [
          `etcd ${etcdVersion}: ${timingFlags(roundTripMs).join(' ')}. An increment is a read and a conditional write.`,
        ]),
  ],
});

function phaseLines(heading: string, rows: readonly Row[], names: readonly string[]): string[] {
  const titleOf = ({ store, operation }: Row) => `${store}, ${operation}`;
  return [
    '',
    ...table(rows, [
      [heading, (row) => `  ${titleOf(row)}`],
      ...names.map(
        (name, i): Column<Row> => [`p50 in ${name}`, ({ regions }) => shown(regions[i]!.p50Ms, grouped)],
      ),
      combined('slowest', Math.max, ({ maxMs }) => maxMs),
      combined('gap', Math.max, ({ gapMs }) => gapMs),
      combined('succeeded', add, ({ operations }) => operations),
      combined('errors', add, ({ errors }) => errorCount(errors)),
    ]),
    ...rows.flatMap((row) =>
      row.regions.flatMap((region, i) => errorLines(`${titleOf(row)} in ${names[i]}`, region)),
    ),
  ];
}

/** A column that combines one figure of all regions. */
function combined(
  heading: string,
  combine: (a: number, b: number) => number,
  figure: (region: Row['regions'][number]) => number | null,
): Column<Row> {
  return [
    heading,
    ({ regions }) => shown(allKnown(regions.map(figure))?.reduce((a, b) => combine(a, b)) ?? null, grouped),
  ];
}

function add(a: number, b: number): number {
  return a + b;
}
