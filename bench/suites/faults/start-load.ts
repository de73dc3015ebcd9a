/** Sets up the constant load that the `faults` and `moving` benchmarks share. */
import { connect, type KvClient } from '../../../src/client/index.js';
import type { Address } from '../../../src/ports/network.js';
import { Flusher } from '../../../src/wire/outbox.js';
import type { Shell } from '../../harness/shell.js';
import { Payload } from '../../load/payload.js';
import { preload } from '../../load/preload.js';
import { Workload } from '../../load/workload.js';
import { OpenLoad } from './open-load.js';
import type { FaultsSettings } from './options.js';
import { PhaseTally } from './phase-tally.js';

/** High enough that no operation queues in the client, which would add the load generator's own delay to the latency. */
export const IN_FLIGHT_MAX = 50_000;

/** Writes every key, then starts the load. The caller stops the load and closes the client. */
export async function startLoad(
  settings: FaultsSettings,
  addresses: readonly Address[],
  shell: Shell,
): Promise<{ client: KvClient; load: OpenLoad }> {
  const { clock, network } = shell;
  const { keys, rate, getShare: readShare } = settings;
  const payload = new Payload(settings.valueBytes, settings.seed);
  shell.say(`writing ${keys} keys`);
  const connection = { network, clock, flusher: new Flusher(clock), payload, pipeline: 1, r: 0, w: 0 };
  await preload(addresses, keys, connection);
  const client = await connect(addresses, { inFlightMax: IN_FLIGHT_MAX });
  const source = new Workload({ ...settings, workload: 'a', distribution: 'uniform', readShare });
  return { client, load: new OpenLoad({ clock, client, source, payload, rate, tally: new PhaseTally() }) };
}
