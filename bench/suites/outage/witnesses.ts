/** The keys without a TTL, in three groups: deleted during the outage, left alone, and written during the outage. */
import type { Address } from '../../../src/ports/network.ts';
import type { Host } from '../../harness/host.ts';
import { LoadDriver, type Tally } from '../../load/driver.ts';
import { Payload } from '../../load/payload.ts';
import { READ } from '../../load/workload.ts';
import { connectionSettings } from '../../protocols/connection.ts';
import { openLibrary } from '../../protocols/library.ts';
import { openConnections } from '../../protocols/native-connection.ts';

export const VALUES = { valueBytes: 30, seed: 1 };
export const GROUP_KEYS = 2000;
/** The keys below this index exist before the outage. */
export const OLD_KEYS = 2 * GROUP_KEYS;
export const KEYS_END = 3 * GROUP_KEYS;
const IN_FLIGHT = 50;
const WRITE_TIMEOUT_MS = 10_000;
const READS_MS_MAX = 60_000;

export interface Findings {
  readonly deletedBack: number;
  readonly lastingLost: number;
  /** Reads that failed, and so prove nothing. */
  readonly unread: number;
}

/** Deletes the first group, and writes the last. */
export async function changeWitnesses(address: Address, host: Host): Promise<void> {
  const client = await openLibrary(address, WRITE_TIMEOUT_MS, host);
  const payload = new Payload(VALUES.valueBytes, VALUES.seed);
  let next = 0;
  const worker = async () => {
    for (let i = next++; i < GROUP_KEYS; i = next++) {
      await client.delete(payload.key(i).slice());
      await client.set(payload.key(OLD_KEYS + i).slice(), payload.value(OLD_KEYS + i).slice());
    }
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, worker));
}

/** Reads every key through one node. */
export async function checkWitnesses(address: Address, r: number, host: Host): Promise<Findings> {
  const settings = connectionSettings({ ...VALUES, pipeline: IN_FLIGHT, r }, host.shell);
  const connections = (await openConnections([address], 1, settings)).map((one) => host.closing(one));
  const read = async (from: number, to: number) => {
    const counts = { intact: 0, wrong: 0, absent: 0 };
    const tally: Tally = {
      success: () => counts.intact++,
      failure(code) {
        if (code === 'ABSENT') counts.absent++;
        else if (code === 'WRONG_SIZE' || code === 'WRONG_VALUE') counts.wrong++;
      },
      sent() {},
    };
    const source = { kind: READ as typeof READ, key: from - 1, advance: (): boolean => ++source.key < to };
    const driver = new LoadDriver({ clock: host.shell.clock, connections, source, tally });
    driver.start();
    if (!(await driver.idle(READS_MS_MAX)))
      throw new Error(`the reads through ${address} took over ${READS_MS_MAX / 1000} s`);
    return { ...counts, unread: to - from - counts.intact - counts.wrong - counts.absent };
  };
  const deleted = await read(0, GROUP_KEYS);
  const lasting = await read(GROUP_KEYS, KEYS_END);
  return {
    deletedBack: deleted.intact + deleted.wrong,
    lastingLost: lasting.absent + lasting.wrong,
    unread: deleted.unread + lasting.unread,
  };
}
