/** `npm run bench -- failover` */
import { definite } from '../../../src/base/errors.ts';
import type { Host } from '../../harness/host.ts';
import { integer } from '../../harness/options.ts';
import { allKnown, errorCount, median } from '../../harness/statistics.ts';
import { defineSuite } from '../../harness/suite.ts';
import { type Column, grouped, shown, table } from '../../harness/table.ts';
import { REDIS } from '../../servers/redis-group.ts';
import { programVersion } from '../../servers/server-process.ts';
import { CLIENTS, type SentinelClient } from './clients.ts';
import { STORE_OPTIONS, STORES, type Store, storeNotes } from './stores.ts';
import { type WritesResult, writeThroughKill } from './writes.ts';

/** How long a client may take to resume, beyond `--down-after`. */
const RESUME_MS_MAX = 30_000;

export interface FailoverRow {
  readonly store: string;
  readonly client: string;
  readonly rounds: WritesResult[];
}

const COLUMNS: readonly Column<FailoverRow>[] = [
  ['store, client', ({ store, client }) => `${store}, ${client}`],
  ['median gap, ms', ({ rounds }) => shown(median(rounds.map(({ gapMs }) => gapMs)), grouped)],
  ['each round', ({ rounds }) => rounds.map(({ gapMs }) => shown(gapMs, grouped)).join(' / ')],
  totalColumn('acknowledged', ({ acknowledged }) => acknowledged),
  totalColumn('errors', ({ errors }) => errorCount(errors)),
  totalColumn('lost', ({ lost }) => lost),
];

export const failoverSuite = defineSuite({
  name: 'failover',
  summary: "a Sentinel client's gap after a kill",
  about: `
Writes through ioredis and node-redis in Sentinel mode, and kills their server with SIGKILL. Each round
starts three Quoral nodes, and then a Redis primary with two replicas and three sentinels.
Requires redis-server on the PATH, except with --only quoral.`,
  options: {
    Load: {
      rounds: integer('rounds', 4, [1, 1000], 'kills per store'),
      rate: integer('rate', 200, [10, 2000], 'writes per second of each client'),
    },
    Servers: STORE_OPTIONS,
  },

  async run(settings, host) {
    const redisVersion = settings.stores.includes('redis') ? programVersion(REDIS) : null;
    const stores = Object.entries(STORES).filter(([name]) => settings.stores.includes(name));
    const rows = stores.flatMap(([store]) =>
      Object.keys(CLIENTS).map((client): FailoverRow => ({ store, client, rounds: [] })),
    );
    const load = { rate: settings.rate, limitMs: settings.downAfterMs + RESUME_MS_MAX };
    for (let round = 1; round <= settings.rounds; round++) {
      for (const [name, start] of stores) {
        host.shell.say(`round ${round} of ${settings.rounds}: ${name}`);
        const results = await host.scoped(async () => measure(await start(host, settings), load, host));
        for (const row of rows) if (row.store === name) row.rounds.push(results.get(row.client)!);
      }
    }
    return { redisVersion, rows };
  },

  // Redis replicates asynchronously, so a write that it loses is a result and not a failure.
  isComplete: ({ rows }) =>
    rows.every(({ store, rounds }) =>
      rounds.every(({ gapMs, lost }) => gapMs !== null && (store === 'redis' || lost === 0)),
    ),

  report: ({ redisVersion, rows }, { rate, downAfterMs }) => [
    `Each client writes ${rate} new keys per second.`,
    '',
    ...table(rows, COLUMNS),
    '',
    'gap: the longest time without an acknowledgement; unknown if the client did not resume.',
    'errors: writes that failed or got no reply. lost: acknowledged writes that were missing afterwards.',
    ...storeNotes(redisVersion, downAfterMs),
  ],
});

/** Runs all clients through one kill, and returns their results by name. */
async function measure(
  store: Store,
  load: { rate: number; limitMs: number },
  host: Host,
): Promise<Map<string, WritesResult>> {
  const clients = new Map<string, SentinelClient>();
  for (const [name, open] of Object.entries(CLIENTS)) {
    const client = host.closing(await open(store.sentinels));
    const port = /tcp_port:(\d+)/.exec(await client.info())?.[1];
    if (!store.primary.endsWith(`:${port}`))
      throw definite('CONNECT_FAILED', `${name} connected to port ${port}, expected ${store.primary}`);
    clients.set(name, client);
  }
  let killed: Promise<void> | undefined;
  const shared = { ...load, clock: host.shell.clock, kill: () => (killed ??= store.killPrimary()) };
  const results = [...clients].map(
    async ([name, client]) =>
      [name, await writeThroughKill({ ...shared, client, keyPrefix: `${name}:` })] as const,
  );
  return new Map(await Promise.all(results));
}

function totalColumn(heading: string, count: (round: WritesResult) => number | null): Column<FailoverRow> {
  return [
    heading,
    ({ rounds }) => shown(allKnown(rounds.map(count))?.reduce((a, b) => a + b) ?? null, grouped),
  ];
}
