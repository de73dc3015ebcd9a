/**
 * Nodes start serving before they have found each other and hold their share of the data. `kvd dev` waits for both
 * before it says that they serve, so that the user can kill one at once.
 */

import type { ReportedStatus } from '../../src/base/node-status.ts';
import { brokenLinkLines, brokenLinks } from '../../src/monitoring/broken-links.ts';
import { isServing, replicationProblems } from '../../src/monitoring/cluster-health.ts';
import { text } from '../../src/monitoring/status-fields.ts';
import type { Clock } from '../../src/ports/clock.ts';
import { pause } from '../session.ts';

/** Fetches the statuses of the nodes at these addresses. */
export type FetchStatuses = (addresses: readonly string[]) => Promise<readonly ReportedStatus[]>;

/** A new cluster needs about a second. The limit avoids waiting for a large or paused rebalance. */
const WAIT_MS_MAX = 10_000;
const LINK_WAIT_MS_MAX = 60_000;
const POLL_MS = 100;

interface WaitWorld {
  readonly fetchStatuses: FetchStatuses;
  readonly clock: Clock;
}

/** @returns the links between these nodes that are still missing when the wait ends. */
export async function awaitLinks(
  addresses: readonly string[],
  { fetchStatuses, clock }: WaitWorld,
  signal: AbortSignal,
): Promise<string[]> {
  const untilMs = clock.monotonicMs() + LINK_WAIT_MS_MAX;
  for (;;) {
    // A node that does not respond is reported by the wait for replication.
    const problems = missingLinks(await fetchStatuses(addresses).catch(() => []));
    if (problems.length === 0 || signal.aborted || clock.monotonicMs() >= untilMs) return problems;
    await pause(clock, POLL_MS, signal);
  }
}

function missingLinks(statuses: readonly ReportedStatus[]): string[] {
  return brokenLinkLines(brokenLinks(statuses.map((status) => ({ name: text(status.name), status }))));
}

/** Clients route by the configured addresses, which follow a change of ports only after a moment. */
function staleAddresses(statuses: readonly ReportedStatus[]): string[] {
  const stale = statuses
    .flatMap((status) => status.members ?? [])
    .filter(({ name, address }) => (statusOf(statuses, name)?.address ?? address) !== address);
  return [...new Set(stale.map(({ name }) => `the configuration has an old address of ${text(name)}`))];
}

function statusOf(statuses: readonly ReportedStatus[], name: unknown): ReportedStatus | undefined {
  return statuses.find((status) => status.name === name);
}

/** @returns the problems that remain when the wait ends; empty if the cluster is healthy. */
export async function awaitReplication(
  addresses: readonly string[],
  { fetchStatuses, clock }: WaitWorld,
  signal: AbortSignal,
): Promise<string[]> {
  const untilMs = clock.monotonicMs() + WAIT_MS_MAX;
  for (;;) {
    const statuses = await fetchStatuses(addresses).catch(() => undefined);
    if (statuses === undefined) return ['a node is not responding'];
    const problems = [...replicationProblems(statuses), ...staleAddresses(statuses)];
    if (problems.length === 0 || signal.aborted || clock.monotonicMs() >= untilMs) {
      const others = statuses.filter((status) => !isServing(status));
      return [...others.map(({ name, state }) => `${text(name)}: ${text(state)}`), ...problems];
    }
    await pause(clock, POLL_MS, signal);
  }
}
