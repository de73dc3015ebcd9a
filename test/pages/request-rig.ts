/** A virtual cluster with small pages, whose nodes can be made to find pages cold, or to load them late. */
import type { NodeOptions } from '../../src/node/options.ts';
import type { Coordinator } from '../../src/replication/coordinator.ts';
import { holdsRoot } from '../../src/version/record.ts';
import { show } from '../clients/resp-reply.ts';
import { Cluster } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';

export const ROUND_TRIP_MS = 2;

export type RequestRig = Awaited<ReturnType<typeof requestRig>>;

export function times<T>(count: number, make: (i: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

export async function requestRig(nodes: readonly string[], options: Partial<NodeOptions> = {}) {
  const delayMs = [ROUND_TRIP_MS / 2, ROUND_TRIP_MS / 2] as const;
  const cluster = await Cluster.formed({ nodes, delayMs, options: { pageBytes: 128, ...options } });
  cluster.network.pieceBytesMax = 0;
  await cluster.run(3000);
  const coordinatorOf = (name: string): Coordinator =>
    cluster.machine(name).node!.host!.service.reads.coordinator;
  const connect = async (name: string) => {
    const client = await RespClient.connect(cluster, name);
    const send = async (...lines: string[]) =>
      (await client.pipeline(lines.map((line) => line.split(' ')))).map((reply) => show(reply!));
    const run = (...lines: string[]) => cluster.until(send(...lines));
    /** Creates a hash whose fields `f0`, `f1` and so on have the same value. */
    const fill = (key: string, fields: number, value = '0') =>
      run(`HSET ${key} ${times(fields, (i) => `f${i} ${value}`).join(' ')}`);
    return { send, run, fill };
  };
  return {
    cluster,
    connect,
    coordinatorOf,
    isPaged: (name: string, key: string) => holdsRoot(cluster.storedBytes(name, key)!),
    /** Until `restore`, the nodes' requests get no page without a load. */
    chill(...names: string[]) {
      const loaders = names.map((name) => coordinatorOf(name).pages);
      const { get, load } = loaders[0]!;
      const cold = {
        loads: 0,
        /** Runs before each load. */
        before: (): unknown => undefined,
        /** No node supplies the pages that contain this text. */
        lostText: undefined as string | undefined,
        restore() {
          for (const pages of loaders) Object.assign(pages, { get, load });
        },
      };
      for (const pages of loaders) {
        pages.get = () => undefined;
        pages.load = async (key, refs) => {
          cold.loads++;
          await cold.before();
          const { lostText } = cold;
          const loaded = [...(await load.call(pages, key, refs))];
          return new Map(
            loaded.filter(([, bytes]) => lostText === undefined || !Buffer.from(bytes).includes(lostText)),
          );
        };
      }
      return cold;
    },
  };
}
