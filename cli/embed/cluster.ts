/**
 * Starts the nodes of an embedded cluster, and waits until it is healthy. Every node gets the same `join` and
 * `bootstrapExpect`, which form a new cluster without rebalancing, reopen a stored one at new addresses, and add nodes.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { ReportedStatus } from '../../src/base/node-status.ts';
import { isServing, replicationProblems } from '../../src/monitoring/cluster-health.ts';
import { text } from '../../src/monitoring/status-fields.ts';
import type { ServerOptions } from '../../src/options/table.ts';
import { hasFiles } from './data-directory.ts';
import { handleOf } from './handle.ts';
import { type LaunchedNode, launchNode } from './node.ts';
import type { Startup } from './startup.ts';
import type { EmbeddedCluster } from './types.ts';

const POLL_MS = 25;

export async function launchCluster(
  plans: readonly ServerOptions[],
  startup: Startup,
): Promise<EmbeddedCluster> {
  const keepsData = plans.some(({ storage, data }) => storage !== 'memory' && hasFiles(data));
  const { join, onListening } = rendezvous(plans.length, startup.signal);
  const seeds =
    plans.length > 1 ? { join, bootstrap: false, bootstrapExpect: plans.length, founderWait: 0 } : {};
  const launches = plans.map((plan) =>
    launchNode({ ...plan, ...seeds }, startup, { onListening, keepsData }),
  );
  for (const launch of launches) launch.catch((error) => startup.cancel(error));
  const launched = await all(launches);
  await awaitHealth(launched, startup);
  const nodes = launched.map(({ node }) => node);
  const addresses = nodes.map(({ address }) => address);
  return {
    nodes,
    ...handleOf(addresses, plans[0]!, async () => void (await all(nodes.map(({ close }) => close())))),
  };
}

/** A free port is known only once it is bound, so each node pauses there until `join` has the addresses of all. */
function rendezvous(count: number, signal: AbortSignal) {
  const join: string[] = [];
  let resume = (): void => {};
  const isOver = new Promise<void>((resolve) => {
    resume = resolve;
  });
  signal.addEventListener('abort', () => resume());
  const onListening = (address: string): Promise<void> => {
    if (join.push(address) === count) resume();
    return isOver;
  };
  return { join, onListening };
}

async function awaitHealth(launched: readonly LaunchedNode[], startup: Startup): Promise<void> {
  for (const { node } of launched) node.closed.catch((error) => startup.cancel(error));
  for (;;) {
    const problems = problemsOf(launched.map(({ status }) => status()));
    if (problems.length === 0) return;
    startup.obstacle = problems.join('; ');
    await delay(POLL_MS, undefined, { signal: startup.signal });
  }
}

function problemsOf(statuses: readonly ReportedStatus[]): string[] {
  const idle = statuses.filter((status) => !isServing(status));
  if (idle.length > 0) return idle.map(({ name, state }) => `${text(name)}: ${text(state)}`);
  const unseen = statuses.filter((node) => !statuses.every((observer) => sees(observer, node)));
  return [
    ...unseen.map(({ name }) => `not every node has found ${text(name)}`),
    ...replicationProblems(statuses),
  ];
}

/** Clients route by the addresses in the configuration, which are stale at first in a reopened cluster. */
function sees(observer: ReportedStatus, node: ReportedStatus): boolean {
  const member = (observer.members ?? []).find(({ name }) => name === node.name);
  return (member?.state === 'alive' || member?.state === 'self') && member.address === node.address;
}

/** Unlike `Promise.all`, waits for all of them even if one fails, so that no node is still running. */
async function all<T>(promises: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(promises);
  return Promise.all(promises);
}
