/**
 * The pipelines without the other clients and checkers, on three or five equal nodes. That costs a fraction of a
 * full run, so it tries more faults in the same time.
 */
import { Audit } from '../../support/audit/audit.ts';
import { addressOf } from '../../support/cluster.ts';
import { randomStream } from '../../support/random-stream.ts';
import { Admin } from '../admin.ts';
import { reportsBug } from '../checkers/logged-bugs.ts';
import { clusterOf } from '../cluster-of.ts';
import { ConfigWatch } from '../config-watch.ts';
import type { Stage } from '../fault.ts';
import { CLOCK_FAULTS, Nemesis } from '../faults.ts';
import { History } from '../history.ts';
import { keysOf } from '../keys.ts';
import { drawOptions, type GivenOptions, type SimulationOptions } from '../options.ts';
import type { SimulationResult } from '../result.ts';
import { type LineSink, MessageWatch, Transcript } from '../transcript.ts';
import type { WorkloadContext } from '../workload.ts';
import { SINGLE_FAULTS } from './failures.ts';
import { PipelineWorkload } from './workload.ts';

const TIMEOUT_MS = 400_000;

/** Runs one seed. Never rejects: what goes wrong is a failure. */
export async function simulatePipelines(
  seed: number,
  given: GivenOptions = {},
  hooks: { readonly onLine?: LineSink; readonly messages?: boolean } = {},
): Promise<SimulationResult> {
  const options = optionsOf(seed, given);
  const failures: string[] = [];
  const configs = new ConfigWatch();
  const cluster = clusterOf(options, {
    audit: new Audit({ isDurable: false, onProblem: (problem) => failures.push(`audit: ${problem}`) }),
    onLog: (node, level, message, fields) => {
      const line = `${message} ${JSON.stringify(fields)}`;
      transcript.tell(node, `${level}: ${line}`);
      if (reportsBug(fields)) failures.push(`caught bug: ${node} logs ${line}`);
      if (message === 'cluster configuration') configs.onAdopted(cluster, node);
    },
  });
  const transcript = new Transcript(cluster.clock, hooks.onLine);
  if (hooks.messages === true) {
    const watch = new MessageWatch(transcript);
    cluster.network.onWrite = (socket, bytes) => watch.onWrite(socket, bytes);
  }
  const history = new History(options.replicas);
  const faults = new Map<string, number>();
  try {
    const founders = { join: cluster.names.map(addressOf), bootstrapExpect: options.nodes };
    await cluster.until(Promise.all(cluster.names.map((name) => cluster.machine(name).start(founders))));
    await cluster.linked();
    await cluster.settled();
    const endMs = cluster.clock.monotonicMs() + options.virtualSeconds * 1000;
    failures.push(
      ...(await play(
        { options, cluster, keys: keysOf(options), history, transcript, endMs },
        configs,
        faults,
      )),
    );
  } catch (error) {
    failures.push(`the run broke off: ${error instanceof Error ? error.stack : String(error)}`);
  }
  for (const failure of failures) transcript.tell('checker', failure);
  return {
    options,
    ok: failures.length === 0,
    failures,
    offending: new Map(),
    operations: history.operations,
    outcomes: history.outcomes,
    faults,
    pageActivity: new Map(),
    queueActivity: new Map(),
    outageActivity: new Map(),
    backupActivity: new Map(),
    virtualMs: cluster.clock.monotonicMs(),
    pieces: transcript.pieces,
    convergedMs: undefined,
    transcriptHash: transcript.digest(),
  };
}

function optionsOf(seed: number, given: GivenOptions): SimulationOptions {
  const nodes = given.nodes ?? (seed % 2 === 1 ? 3 : 5);
  return drawOptions(seed, {
    pipelines: true,
    nodes,
    replicas: nodes >= 5 && seed % 8 === 0 ? 5 : 3,
    weights: Array(nodes).fill(1),
    requestsMax: 100_000,
    changeEveryMs: seed % 5 === 4 ? 5000 : 0,
    faults: [...SINGLE_FAULTS, ...CLOCK_FAULTS, 'halves', 'bridge', 'blackout'],
    ...given,
  });
}

/** @param faults gets how often each fault has struck. */
async function play(
  context: WorkloadContext,
  configs: ConfigWatch,
  faults: Map<string, number>,
): Promise<string[]> {
  const { cluster, options, endMs } = context;
  const problems: string[] = [];
  const stage = stageOf(context, configs, problems);
  const nemesis = new Nemesis(stage, options.faults, options.faultEveryMs, options.faultForMs);
  const admin = new Admin(context, stage);
  const workload = new PipelineWorkload(context, () => nemesis);
  nemesis.start();
  cluster.clock.setTimer(endMs - cluster.clock.monotonicMs(), () => nemesis.finish());
  await cluster.until(Promise.all([workload.run(), admin.run()]), endMs + TIMEOUT_MS);
  for (const [name, count] of nemesis.struck) faults.set(name, count);
  problems.push(...(await cluster.until(admin.restore(), TIMEOUT_MS)));
  const wrong = await cluster.until(workload.finish(), TIMEOUT_MS);
  return [...problems, ...wrong.map((text) => `pipelines: ${text}`)];
}

/** It has no keys, so no fault damages a single record. */
function stageOf(
  { cluster, options, transcript, endMs }: WorkloadContext,
  configs: ConfigWatch,
  problems: string[],
): Stage {
  return {
    cluster,
    random: randomStream(options.seed, 'faults'),
    keys: [],
    targets: [],
    isSynced: options.fsync === 'always',
    owners: () => [],
    replicas: () => [],
    isAnyoneAlone: options.replicas === 1,
    lost: new Set(),
    off: new Set(),
    nameless: new Set(),
    copies: new Map(),
    identityOf: (name) => configs.member(name)?.identity,
    damagedSince: new Map(),
    lacksPages: () => false,
    tell: (text) => transcript.tell('fault', text),
    blame: (problem) => problems.push(`recovery: ${problem}`),
    isOver: () => cluster.clock.monotonicMs() >= endMs,
  };
}
