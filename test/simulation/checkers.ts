/** What must hold after every run. One checker, one promise. */

import { findViolation, type Operation } from '../support/linearizability.ts';
import { withExpiryWindows } from '../support/transaction-history.ts';
import { findBackupProblems } from './checkers/backups.ts';
import { findGrowth } from './checkers/growth.ts';
import { findPageProblems, findTooFewListings } from './checkers/listings.ts';
import { findLostWrites } from './checkers/lost-writes.ts';
import { findReplicaDifferences } from './checkers/replicas.ts';
import { findScanProblems } from './checkers/scans.ts';
import { findReturned } from './checkers/stay-away.ts';
import {
  findExposedIntents,
  findFracturedReads,
  findTornBackup,
  findUnserializable,
  historiesByKey,
} from './checkers/transactions.ts';
import { findReusedVersions } from './checkers/unique-versions.ts';
import { findSetbacks } from './checkers/version-order.ts';
import { findDisorder, findUncommitted, findUnserializableWatches } from './checkers/watches.ts';
import { findStaleReads } from './checkers/weak-reads.ts';
import { CELLS } from './fields/cells.ts';
import type { Checker, FinishedRun, Settled } from './finished-run.ts';

const linearizability: Checker = {
  name: 'linearizability',
  check: ({ histories }) =>
    [...histories].flatMap(([key, history]) => {
      const violation = findViolation(history);
      if (violation === undefined) return [];
      const { reason, operations } = violation;
      const those = operations.map(({ by, kind, value, calledAt, returnedAt }) => {
        return `${by} ${kind} ${value || 'absent'} ${calledAt.toFixed(3)}–${returnedAt.toFixed(3)}`;
      });
      return [
        `no order explains the ${history.length} operations on ${key}: ${reason} (${those.join('; ')})`,
      ];
    }),
};

/** The local data of all replicas becomes the same by itself. */
const convergence: Checker = { name: 'convergence', check: ({ divergent }) => [...divergent] };

/** Who asks for a repair is told the truth. */
const repairs: Checker = { name: 'repairs', check: ({ repaired }) => [...repaired] };

/** All members decide on the cluster as one. */
const configurations: Checker = { name: 'configurations', check: ({ forkedConfigs }) => [...forkedConfigs] };

const liveness: Checker = { name: 'liveness', check: ({ unrecovered }) => [...unrecovered] };

/** Only what no other checker has said already: it looks at the disks when all is over. */
const lostWrites: Checker = {
  name: 'lost writes',
  check: ({ histories, settled }) => {
    const last = settled.at(-1);
    return last === undefined ? [] : findLostWrites(histories, finalValues(last));
  },
};

const versionOrder: Checker = {
  name: 'version order',
  check: (run) =>
    [...run.sightings].flatMap(([key, seen]) => findSetbacks(seen, run).map((text) => `${key}: ${text}`)),
};

const uniqueVersions: Checker = {
  name: 'unique versions',
  check: ({ settled }) => [...new Set(settled.flatMap(({ stored }) => findReusedVersions(stored)))],
};

const weakReads: Checker = {
  name: 'weak reads',
  check: (run) =>
    [...run.weakReads].flatMap(([key, reads]) =>
      findStaleReads(key, reads, run.histories.get(key) ?? [], run.replicas),
    ),
};

const stayAway: Checker = {
  name: 'stay away',
  check: ({ histories }) => [...histories].flatMap(([key, history]) => findReturned(key, history)),
};

const scans: Checker = {
  name: 'scans',
  check(run) {
    const histories = allHistories(run);
    return run.scans.flatMap((scan) => findScanProblems(scan, histories, run.damagedSince));
  },
};

const listings: Checker = {
  name: 'listings',
  check(run) {
    const histories = allHistories(run);
    return [
      ...run.pages.flatMap((page) => findPageProblems(page, histories)),
      ...findTooFewListings(run.pages, run.listingsMin),
    ];
  },
};

const indexes: Checker = { name: 'indexes', check: ({ wrongIndexes }) => [...wrongIndexes] };

const pages: Checker = { name: 'pages', check: ({ wrongTrees }) => [...wrongTrees] };

const queues: Checker = { name: 'queues', check: ({ wrongQueues }) => [...wrongQueues] };

const flushes: Checker = { name: 'flushes', check: ({ wrongFlushes }) => [...wrongFlushes] };

const messages: Checker = { name: 'messages', check: ({ wrongMessages }) => [...wrongMessages] };

const pipelines: Checker = { name: 'pipelines', check: ({ wrongPipelines }) => [...wrongPipelines] };

const outages: Checker = { name: 'outages', check: ({ wrongOutages }) => [...wrongOutages] };

const backups: Checker = {
  name: 'backups',
  check: (run) => [
    ...run.backups.flatMap((backup) => findBackupProblems(backup, run.histories, run.replicas)),
    ...run.wrongBackups,
  ],
};

const serializability: Checker = {
  name: 'serializability',
  check({ transactions, groups, backups, hasClockSkew }) {
    const timed = hasClockSkew ? transactions : withExpiryWindows(transactions);
    const problems = [...findUnserializable(timed), ...findFracturedReads(transactions, groups)];
    // Every later backup would repeat a violation.
    return problems.length > 0
      ? problems
      : backups.flatMap((backup) => findTornBackup(backup, transactions, groups));
  },
};

/** Each cell behaves like a key with a TTL. */
const fields: Checker = {
  name: 'fields',
  check(run) {
    if (run.cells.length === 0) return [];
    const groups = [{ kind: 'mixed', keys: CELLS.map(({ name }) => name) }] as const;
    return [...run.wrongFields, ...serializability.check({ ...run, transactions: run.cells, groups })];
  },
};

const intents: Checker = {
  name: 'intents',
  check: ({ glimpses, unresolved }) => [...findExposedIntents(glimpses), ...unresolved],
};

const watches: Checker = {
  name: 'watches',
  check: (run) => [
    ...run.outdatedWatches,
    ...run.watches.flatMap(findDisorder),
    ...findUncommitted(run.watches, run.histories),
    ...findUnserializableWatches(run.watches, run.transactions),
  ],
};

const replicas: Checker = {
  name: 'replicas',
  check: ({ settled }) =>
    settled.flatMap(({ when, stored, owners }) =>
      findReplicaDifferences(stored, owners).map((text) => `${when}: ${text}`),
    ),
};

const growth: Checker = { name: 'growth', check: (run) => findGrowth(run.growth) };

const leftovers: Checker = {
  name: 'leftovers',
  check: (run) => {
    // A node that is not let in waits for its next try, and notices only then that it was stopped.
    return run.leftovers.flatMap(({ node, timers, sockets }) => [
      ...(timers === 0 ? [] : [`${timers} timers are left of ${node} after it stopped`]),
      ...(sockets === 0 ? [] : [`${sockets} connections are left of ${node} after it stopped`]),
    ]);
  },
};

export const ALL_CHECKERS: readonly Checker[] = [
  configurations,
  convergence,
  linearizability,
  versionOrder,
  uniqueVersions,
  weakReads,
  lostWrites,
  stayAway,
  scans,
  listings,
  indexes,
  pages,
  backups,
  serializability,
  intents,
  watches,
  queues,
  fields,
  flushes,
  messages,
  pipelines,
  outages,
  replicas,
  repairs,
  liveness,
  growth,
  leftovers,
];

/** A write that never ends lets a key exist or not at any time. */
const ANYTHING: readonly Operation[] = [
  { kind: 'write', value: 'anything', calledAt: 0, returnedAt: Infinity },
];

function allHistories({
  histories,
  transactions,
  opaqueKeys,
}: FinishedRun): Map<string, readonly Operation[]> {
  const opaque = opaqueKeys.map((key) => [key, ANYTHING] as const);
  return new Map<string, readonly Operation[]>([...histories, ...historiesByKey(transactions), ...opaque]);
}

/** What each key's replicas hold; keys that they disagree on are for {@link replicas}. */
function finalValues({ stored, owners }: Settled): Map<string, string> {
  const values = new Map<string, string>();
  for (const [key, names] of owners) {
    const held = names.map((name) => stored.get(name)?.get(key));
    const found = new Set(
      held.map((record) => (record === undefined ? '' : Buffer.from(record.value).toString())),
    );
    if (found.size === 1) values.set(key, [...found][0]!);
  }
  return values;
}
