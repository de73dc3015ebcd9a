/** Writes that reach only some replicas of a virtual cluster. They leave no hints, because no link fails. */
import { Replica } from '../../src/replication/replica/replica.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { bytes, sessionOn } from '../transactions/rig.ts';
import type { Cluster } from './cluster.ts';

/** Writes through the first of the nodes, and ignores a timeout. A null value deletes the key. */
export async function writeOnly(
  cluster: Cluster,
  names: string,
  key: string,
  value: string | null,
  expiryMs = 0,
) {
  const spaces = [...names].map((name) => cluster.machine(name).node!.space);
  const { apply } = Replica.prototype;
  const undo = patch(Replica.prototype, {
    apply(...args) {
      if (spaces.includes(this.space)) apply.apply(this, args);
    },
  });
  const session = sessionOn(cluster, names[0]!);
  session.timeoutMs = 50;
  const written = session.write(bytes(key), value === null ? undefined : bytes(value), expiryMs);
  await cluster.until(written.catch(() => {}));
  await cluster.run(10).finally(undo);
}
