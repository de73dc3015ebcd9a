/** The second part of a run: the error rates of contended keys, on three nodes without a proxy. Clients never retry. */
import { setTimeout as sleep } from 'node:timers/promises';
import { RespClient } from '../clients/resp-client.ts';
import { show } from '../clients/resp-reply.ts';
import type { ProgramName } from '../process/program.ts';
import { type Contention, contend, MIX_NAMES, type Mix } from '../support/contention.ts';
import { NO_FOUNDER_WAIT, RealCluster, type RealNode } from '../support/real-cluster.ts';

const STEADY_MS = 3000;
/** Longer than the silence after which a node is known to be down. */
const PAUSE_MS = 3000;
const DOWN_ERROR_RATE_MAX = 0.0001;
const PAUSE_GAP_MS_MAX = 1000;
const ERRORS_SHOWN = 5;

export interface ErrorRates {
  readonly lines: string[];
  readonly problems: string[];
}

interface Phase {
  readonly name: string;
  /** The nodes that clients use. */
  readonly nodes: readonly RealNode[];
  /** The load runs until this resolves. */
  during(): Promise<unknown>;
  readonly errorRateMax: number;
  readonly gapMsMax?: number;
  /** All of them by default. */
  readonly mixes?: readonly Mix[];
}

export async function measureErrorRates(
  program: ProgramName,
  options: readonly string[],
): Promise<ErrorRates> {
  const cluster = await RealCluster.create();
  const rates: ErrorRates = { lines: [], problems: [] };
  try {
    const n1 = await cluster.add({ name: 'n1', program, options });
    await n1.up('none', NO_FOUNDER_WAIT);
    for (const name of ['n2', 'n3']) await cluster.add({ name, program, options, join: [n1.address] });
    await cluster.restart('n2', 'n3');
    const { nodes } = cluster;
    const [healthy, n3] = [nodes.slice(0, 2), cluster.node('n3')];
    await run(
      {
        name: 'while a new cluster rebalances',
        nodes,
        mixes: ['INCR'],
        during: () => cluster.agree(),
        errorRateMax: 0,
      },
      rates,
    );
    const calmGapMs = await run(
      { name: 'all nodes up', nodes, during: () => sleep(STEADY_MS), errorRateMax: 0 },
      rates,
    );
    const pause = async () => {
      await sleep(1000);
      n3.signal('SIGSTOP');
      await sleep(PAUSE_MS);
    };
    // Requests that are in flight when the node stops may have an unknown outcome. A busy machine adds gaps of its own.
    const gapMsMax = PAUSE_GAP_MS_MAX + calmGapMs;
    await run(
      { name: 'one node pauses', nodes: healthy, during: pause, errorRateMax: 0.02, gapMsMax },
      rates,
    );
    await cluster.kill('n3');
    const during = () => sleep(STEADY_MS);
    await run({ name: 'one node down', nodes: healthy, during, errorRateMax: DOWN_ERROR_RATE_MAX }, rates);
    return rates;
  } finally {
    await cluster.stop();
  }
}

/** Runs every mix at once, each on a key of its own. @returns the longest gap on any key. */
async function run(phase: Phase, { lines, problems }: ErrorRates): Promise<number> {
  const { name, errorRateMax, gapMsMax = Number.POSITIVE_INFINITY } = phase;
  let isOver = false;
  const loads = Promise.all(
    (phase.mixes ?? MIX_NAMES).map((mix) => load(phase, mix, () => isOver, problems)),
  );
  const end = () => {
    isOver = true;
  };
  const [results] = await Promise.all([loads, phase.during().finally(end)]);
  const errors = results.flatMap((result) => result.errors);
  const total = results.reduce((sum, { acknowledged }) => sum + acknowledged, errors.length);
  const gapMs = Math.round(Math.max(...results.map((result) => result.gapMs)));
  const summary = `${name}: ${errors.length} errors in ${total} commands, longest gap ${gapMs} ms`;
  lines.push(summary);
  if (errors.length > errorRateMax * total || gapMs > gapMsMax)
    problems.push([summary, ...errors.slice(0, ERRORS_SHOWN)].join('\n    '));
  return gapMs;
}

async function load(
  { name, nodes }: Phase,
  mix: Mix,
  isOver: () => boolean,
  problems: string[],
): Promise<Contention> {
  const addresses = nodes.flatMap(({ address }) => Array<string>(mix === 'INCR' ? 10 : 2).fill(address));
  const connections = await Promise.all(addresses.map((address) => RespClient.connect(address)));
  try {
    const key = `${name}: ${mix}`;
    const clients = connections.map(
      (each) =>
        (...words: string[]) =>
          each.command(...words),
    );
    const result = await contend({ clients, key, mix, nowMs: () => performance.now(), isOver });
    if (mix === 'INCR' && result.errors.length === 0) {
      const value = show(await connections[0]!.command('INCRBY', key, '0'));
      if (value !== `:${result.acknowledged}`)
        problems.push(`${key}: ${result.acknowledged} acknowledged, but the value is ${value}`);
    }
    return result;
  } finally {
    for (const connection of connections) connection.close();
  }
}
