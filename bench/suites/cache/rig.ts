/** Starts the servers for one limit, declares the cache, and reads their state. */
import { readStatus } from '../../../src/base/node-status.ts';
import { STATUS } from '../../../src/wire/message-type.ts';
import type { Host } from '../../harness/host.ts';
import { textOf } from '../../protocols/batch-connection.ts';
import { ControlConnection } from '../../protocols/control-connection.ts';
import { openLibrary } from '../../protocols/library.ts';
import { serverCpuUs } from '../../servers/process-cpu.ts';
import { SmallDisk } from '../faults/small-disk.ts';
import { type Lane, Load, OTHER_KEYS } from './load.ts';
import { MIB, type Plan } from './options.ts';
import { connect, Reference } from './reference.ts';
import { PREFIX } from './trace.ts';

const NODES = ['n1', 'n2', 'n3'];
const LANES = 6;
const TIMEOUT_MS = 10_000;

export type Rig = Awaited<ReturnType<typeof startRig>>;

export async function startRig(plan: Plan, host: Host) {
  const { limit, kvd, dataParent, graceSeconds } = plan;
  const reference = await Reference.start(dataParent, host);
  const dataOf = limit === 'disk' ? await mountDisks(dataParent, plan.diskMib, host) : {};
  const flags = ['--max-memory', plan.maxMemory];
  if (graceSeconds !== undefined) flags.push('--tombstone-grace', `${graceSeconds}`);
  const cluster = await host.startCluster({ kvd, dataParent, dataOf, flags });
  // The node that will be killed gets no clients.
  const addresses = cluster.addresses.slice(0, plan.down === undefined ? undefined : -1);
  const lanes: Lane[] = [];
  for (let i = 0; i < LANES; i++)
    lanes.push({
      node: await connect(addresses[i % addresses.length]!, host),
      redis: await connect(reference.address, host),
    });
  const controls: ControlConnection[] = [];
  for (const address of addresses)
    controls.push(host.closing(await ControlConnection.open(address, host.shell)));
  const first = await connect(addresses[0]!, host);
  const library = await openLibrary(addresses[0]!, TIMEOUT_MS, host);
  const numberOf = async (...command: string[]) => Number(textOf(await first.call(command)));

  await first.call([
    'CONFIG',
    'SET',
    'cache-keys',
    `0:${PREFIX}*${limit === 'size' ? `,size=${plan.sizeMib}mb` : ''}`,
  ]);
  const load = new Load(plan, lanes, host.shell.clock);
  await load.prepare();
  const { key, value } = load.trace.hot(0);
  const meanBytes = (await numberOf('MEMORY', 'USAGE', key)) - value.length + load.trace.meanValueBytes;

  return {
    load,
    reference,
    cpuUs: () => serverCpuUs(cluster.pids),
    statuses: () => Promise.all(controls.map(async (one) => readStatus(await one.request(STATUS)))),

    /** `capacity` counts keys of the mean size, so that a cache gains none by keeping only small values. */
    async contents() {
      if (limit === 'memory') {
        // Only the number of keys matters here, and a space report would use memory itself.
        const keys = (await numberOf('DBSIZE')) - OTHER_KEYS;
        return { keys, bytes: keys * meanBytes, capacity: keys };
      }
      const { keys, bytes } = (await library.space(addresses[0], { db: 0, prefix: Buffer.from(PREFIX) }))
        .total;
      return { keys, bytes, capacity: (limit === 'size' ? plan.sizeMib * MIB : bytes) / meanBytes };
    },

    async killNode(): Promise<void> {
      const node = cluster.nodes.at(-1)!;
      cluster.forget(node);
      await node.kill();
      host.shell.say(`killed ${node.name}`);
    },
  };
}

async function mountDisks(parent: string, mebibytes: number, host: Host): Promise<Record<string, string>> {
  const dataOf: Record<string, string> = {};
  for (const name of NODES) {
    const disk = await SmallDisk.mount(parent, mebibytes);
    if (disk === undefined)
      throw new Error('cannot mount a tmpfs; use --limit size or --limit memory instead');
    host.track(disk);
    dataOf[name] = disk.data;
  }
  return dataOf;
}
