/** A real cluster that speaks HTTP. */
import type { Test } from 'tap';
import { RealCluster } from '../support/real-cluster.ts';
import { freePorts, HOST } from './ports.ts';
import { until } from './program.ts';

/** Three nodes, and where each answers, as `http://127.0.0.1:8400`. */
export async function formHttpCluster(
  t: Test,
  flags: readonly string[] = [],
): Promise<{ cluster: RealCluster; urls: string[] }> {
  const cluster = await RealCluster.empty(t);
  const ports = await freePorts(3);
  let join: string[] = [];
  for (const [i, port] of ports.entries()) {
    const options = ['--http', `${HOST}:${port}`, '--founder-wait', '0', ...flags];
    const node = await cluster.add({ name: `n${i + 1}`, join, options });
    await node.up();
    join = [node.address];
  }
  await cluster.agree();
  await until('nothing moves any more', async () => (await cluster.status('n1')).move === null);
  return { cluster, urls: ports.map((port) => `http://${HOST}:${port}`) };
}
