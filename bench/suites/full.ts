/**
 * `npm run bench -- full`: fills one node with expiring keys up to its memory limit, and flushes it. Then it replaces the keys
 * of a nearly full node, as an evicting cache would. Linux only.
 */
import { messageOf } from '../../src/base/errors.js';
import { pause } from '../../src/ports/pause.js';
import { integer, integers, toggle, unsaved } from '../harness/options.js';
import { DATA, KVD, keyCount } from '../harness/shared-options.js';
import type { Shell } from '../harness/shell.js';
import { defineSuite } from '../harness/suite.js';
import { grouped, table } from '../harness/table.js';
import type { Cluster } from '../servers/cluster.js';
import { fetchState } from '../servers/node-state.js';
import { processCpuUs } from '../servers/process-cpu.js';
import { processMib } from '../servers/process-memory.js';
import { Clients, type Commands } from './heavy/clients.js';

const CONNECTIONS = 4;
const PIPELINE = 100;
const PROBE_PAUSE_MS = 500;

interface Load {
  readonly keyBytes: number;
  readonly keysMax: number;
  readonly isScattered: boolean;
}

interface Churn extends Load {
  readonly churnSeconds: number;
  readonly churnRate: number;
}

export const fullSuite = defineSuite({
  name: 'full',
  summary: 'FLUSHALL and deletes on a full node',
  about: `
For each key size, writes keys with a TTL to a new node until it refuses them, and then sends FLUSHALL. Reports the
time and the node's CPU time of both, how long it refused new keys during the flush, and its peak memory use.

Another node then takes a share of as many keys, and keeps that size: for each new key, the oldest one is deleted.
Reports the keys replaced per second, the CPU time of each, the share of refused writes, and the tombstones at the end.`,
  options: {
    Node: {
      limitMib: integer('max-memory MIB', 256, [128, 65_536], "the node's memory limit"),
      kvd: unsaved(KVD),
      dataParent: DATA,
    },
    Load: {
      keySizes: integers('key-sizes LIST', '50,900', [16, 8000], 'key sizes in bytes'),
      keysMax: { ...keyCount(10_000_000), help: 'stop at this many keys, even if the node has room' },
      isScattered: toggle('scattered', 'write the keys in random order, instead of counting up'),
    },
    Churn: {
      churnPercent: integer('churn-fill N', 50, [1, 100], "percent of the full node's keys"),
      churnRate: integer('churn-rate N', 1000, [PIPELINE, 1_000_000], 'keys to replace per second'),
      churnSeconds: integer('churn-seconds N', 180, [1, 86_400], 'duration; GC starts after 60'),
    },
  },

  async run(settings, host) {
    const rows = [];
    for (const keyBytes of settings.keySizes) {
      host.shell.say(`keys of ${keyBytes} bytes`);
      const flags = ['--replicas', '1', '--max-memory', `${settings.limitMib}MiB`];
      const newNode = () => host.startCluster({ ...settings, nodes: 1, flags });
      const load = { ...settings, keyBytes };
      const full = await host.scoped(async () => measureFlush(load, await newNode(), host.shell));
      const keysMax = Math.round((full.keys * settings.churnPercent) / 100);
      const churn = await host.scoped(async () =>
        measureChurn({ ...load, keysMax }, await newNode(), host.shell),
      );
      rows.push({ keyBytes, ...full, churn });
    }
    return { rows };
  },

  report: ({ rows }) => [
    '',
    ...table(rows, [
      ['key bytes', (row) => grouped(row.keyBytes)],
      ['keys', (row) => grouped(row.keys)],
      ['load, s', (row) => row.load.seconds.toFixed(1)],
      ['CPU s', (row) => row.load.cpuSeconds.toFixed(1)],
      ['flush, s', (row) => row.flush.seconds.toFixed(1)],
      ['CPU s', (row) => row.flush.cpuSeconds.toFixed(1)],
      ['refused, s', (row) => row.refusedSeconds.toFixed(1)],
      ['peak, MiB', (row) => grouped(row.peakMib)],
    ]),
    '',
    ...table(rows, [
      ['key bytes', (row) => grouped(row.keyBytes)],
      ['keys', ({ churn }) => grouped(churn.keys)],
      ['replaced/s', ({ churn }) => grouped(churn.perSecond)],
      ['CPU µs each', ({ churn }) => grouped(churn.cpuUs)],
      ['refused, %', ({ churn }) => churn.refusedPercent.toFixed(1)],
      ['tombstones', ({ churn }) => grouped(churn.tombstones)],
      ['peak, MiB', ({ churn }) => grouped(churn.peakMib)],
    ]),
  ],
});

async function measureFlush(load: Load, cluster: Cluster, { clock }: Shell) {
  const [address, pid] = [cluster.addresses[0]!, cluster.pids[0]!];
  const clients = new Clients(address, '');
  const timed = async (work: () => Promise<unknown>) => {
    const [startMs, startUs] = [clock.monotonicMs(), processCpuUs(pid) ?? 0];
    await work();
    const cpuSeconds = ((processCpuUs(pid) ?? 0) - startUs) / 1e6;
    return { seconds: (clock.monotonicMs() - startMs) / 1000, cpuSeconds };
  };
  let [keys, peakMib, refusedSeconds, isOver] = [0, 0, 0, false];
  const sample = async (): Promise<void> => {
    for (; !isOver; await pause(clock, PROBE_PAUSE_MS / 10))
      peakMib = Math.max(peakMib, processMib(pid, 'RssAnon'));
  };
  const probe = async (startMs: number): Promise<void> => {
    for (let i = 0; !isOver; i++) {
      const socket = clients.open();
      if ((await outcomeOf(clients.run([['SET', `probe:${i}`, 'v']], socket))) === 'OOM')
        refusedSeconds = (clock.monotonicMs() - startMs) / 1000;
      socket.destroy();
      await pause(clock, PROBE_PAUSE_MS);
    }
  };
  try {
    void sample();
    const loaded = await timed(async () => (keys = await fill(load, clients)));
    const flushing = timed(() => clients.run([['FLUSHALL']])).finally(() => (isOver = true));
    const [flush] = await Promise.all([flushing, probe(clock.monotonicMs())]);
    return { keys, load: loaded, flush, refusedSeconds, peakMib };
  } finally {
    isOver = true;
    clients.close();
  }
}

async function measureChurn(load: Churn, cluster: Cluster, shell: Shell) {
  const [address, pid, clock] = [cluster.addresses[0]!, cluster.pids[0]!, shell.clock];
  const clients = new Clients(address, '');
  let socket = clients.open();
  const send = async (commands: Commands) => {
    const outcome = await outcomeOf(clients.run(commands, socket));
    if (outcome === 'OK') return outcome;
    socket.destroy();
    socket = clients.open();
    return outcome;
  };
  try {
    const keys = await fill(load, clients);
    const [startMs, startUs] = [clock.monotonicMs(), processCpuUs(pid) ?? 0];
    const elapsedMs = () => clock.monotonicMs() - startMs;
    let [sent, replaced, refused, peakMib] = [0, 0, 0, 0];
    for (; elapsedMs() < load.churnSeconds * 1000; sent += PIPELINE) {
      await pause(clock, Math.max(0, (sent / load.churnRate) * 1000 - elapsedMs()));
      peakMib = Math.max(peakMib, processMib(pid, 'RssAnon'));
      const outcome = await send(setsFrom(keys + replaced, load));
      if (outcome === 'OOM') refused += PIPELINE;
      if (outcome !== 'OK') continue;
      const deletes = keysFrom(replaced, load).map((key) => ['DEL', key]);
      if ((await send(deletes)) === 'OK') replaced += PIPELINE;
    }
    return {
      keys,
      perSecond: (replaced / elapsedMs()) * 1000,
      cpuUs: ((processCpuUs(pid) ?? 0) - startUs) / replaced,
      refusedPercent: (refused / sent) * 100,
      tombstones: (await fetchState(address, shell))?.tombstones ?? Number.NaN,
      peakMib,
    };
  } finally {
    clients.close();
  }
}

/** Writes keys until the node refuses them, or has `keysMax`. Returns their number. */
async function fill(load: Load, clients: Clients): Promise<number> {
  let keys = 0;
  const write = async (): Promise<void> => {
    for (let socket = clients.open(); keys < load.keysMax; ) {
      const sets = setsFrom(keys, load);
      keys += PIPELINE;
      const outcome = await outcomeOf(clients.run(sets, socket));
      if (outcome === 'OOM') return;
      if (outcome === 'BUSY') socket = clients.open();
    }
  };
  await Promise.all(Array.from({ length: CONNECTIONS }, write));
  return keys;
}

function setsFrom(first: number, load: Load): Commands {
  return keysFrom(first, load).map((key) => ['SET', key, 'v', 'EX', '86400']);
}

function keysFrom(first: number, load: Load): string[] {
  return Array.from({ length: PIPELINE }, (_, i) => keyOf(first + i, load));
}

function keyOf(number: number, { keyBytes, isScattered }: Load): string {
  return `key:${isScattered ? Math.imul(number, 0x9e3779b1) >>> 0 : number}:`.padEnd(keyBytes, 'k');
}

async function outcomeOf(writing: Promise<void>): Promise<'OK' | 'OOM' | 'BUSY'> {
  try {
    await writing;
    return 'OK';
  } catch (error) {
    const [code] = messageOf(error).split(' ');
    if (code === 'OOM') return code;
    if (code === 'BUSY' || code === 'QUORUM_TIMEOUT') return 'BUSY';
    throw error;
  }
}
