/** `npm run bench -- full`: fills one node with expiring keys up to its memory limit, and flushes it. Linux only. */
import { messageOf } from '../../src/base/errors.js';
import { pause } from '../../src/ports/pause.js';
import { integer, integers, toggle, unsaved } from '../harness/options.js';
import { DATA, KVD, keyCount } from '../harness/shared-options.js';
import type { Shell } from '../harness/shell.js';
import { defineSuite } from '../harness/suite.js';
import { grouped, table } from '../harness/table.js';
import type { Cluster } from '../servers/cluster.js';
import { processCpuUs } from '../servers/process-cpu.js';
import { processMib } from '../servers/process-memory.js';
import { Clients } from './heavy/clients.js';

const CONNECTIONS = 4;
const PIPELINE = 100;
const PROBE_PAUSE_MS = 500;

interface Load {
  readonly keyBytes: number;
  readonly keysMax: number;
  readonly isScattered: boolean;
}

export const fullSuite = defineSuite({
  name: 'full',
  summary: 'FLUSHALL on a node that is out of memory',
  about: `
For each key size, writes keys with a TTL to a new node until it refuses them, and then sends FLUSHALL. Reports the
time and the node's CPU time of both, how long it refused new keys during the flush, and its peak memory use.`,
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
  },

  async run(settings, host) {
    const rows = [];
    for (const keyBytes of settings.keySizes) {
      host.shell.say(`keys of ${keyBytes} bytes`);
      const flags = ['--replicas', '1', '--max-memory', `${settings.limitMib}MiB`];
      const onNewNode = async () =>
        measure(
          { ...settings, keyBytes },
          await host.startCluster({ ...settings, nodes: 1, flags }),
          host.shell,
        );
      rows.push({ keyBytes, ...(await host.scoped(onNewNode)) });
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
  ],
});

async function measure(load: Load, cluster: Cluster, { clock }: Shell) {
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
  const write = async (): Promise<void> => {
    const set = () => ['SET', keyOf(keys++, load), 'v', 'EX', '86400'];
    for (let socket = clients.open(); keys < load.keysMax; ) {
      const outcome = await outcomeOf(clients.run(Array.from({ length: PIPELINE }, set), socket));
      if (outcome === 'OOM') return;
      if (outcome === 'BUSY') socket = clients.open();
    }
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
    const loaded = await timed(() => Promise.all(Array.from({ length: CONNECTIONS }, write)));
    const flushing = timed(() => clients.run([['FLUSHALL']])).finally(() => (isOver = true));
    const [flush] = await Promise.all([flushing, probe(clock.monotonicMs())]);
    return { keys, load: loaded, flush, refusedSeconds, peakMib };
  } finally {
    isOver = true;
    clients.close();
  }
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
