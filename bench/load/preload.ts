/** Writes every key before a measurement. Each write must be acknowledged, because missing data would change the result. */
import { definite, indefinite } from '../../src/base/errors.ts';
import type { Clock } from '../../src/ports/clock.ts';
import type { Address } from '../../src/ports/network.ts';
import { pause } from '../../src/ports/pause.ts';
import type { Shell } from '../harness/shell.ts';
import type { ConnectionSettings, DrivenConnection } from '../protocols/connection.ts';
import { connectionSettings } from '../protocols/connection.ts';
import { openConnections } from '../protocols/native-connection.ts';
import { LoadDriver, type Tally } from './driver.ts';
import { type Kind, WriteEach } from './workload.ts';

const PIPELINE = 64;
const CONNECTIONS_PER_NODE = 2;

/** Rejected keys are retried, because a new cluster may reply BUSY. */
const ROUNDS_MAX = 10;
const PAUSE_MS = 500;

/** The preload fails after this long without any response. */
const STALL_MS = 10_000;

class PreloadTally implements Tally {
  acknowledged = 0;
  readonly failedKeys: number[] = [];
  lastCode = '';

  get answered(): number {
    return this.acknowledged + this.failedKeys.length;
  }

  success(_kind: Kind, _startMs: number, _nowMs: number): void {
    this.acknowledged++;
  }

  failure(code: string, key: number): void {
    this.failedKeys.push(key);
    this.lastCode = code;
  }

  sent(): void {}
}

/**
 * Writes the keys 0 to `keys` − 1.
 * @throws KvError `TIMEOUT` if the nodes stop responding, `CONNECTION_LOST`, or `BUSY` if a key is rejected in every round.
 */
export function preload(
  addresses: readonly Address[],
  keys: number,
  settings: ConnectionSettings,
): Promise<void> {
  const count = addresses.length * CONNECTIONS_PER_NODE;
  const open = () => openConnections(addresses, count, { ...settings, pipeline: PIPELINE });
  return preloadOver(open, keys, settings.clock);
}

/** Announces and writes the keys of a load. */
export function loadKeys(
  addresses: readonly Address[],
  load: { keys: number; valueBytes: number; seed: number; valuesMax?: number; w?: number },
  shell: Shell,
): Promise<void> {
  shell.say(`writing ${load.keys} keys`);
  return preload(addresses, load.keys, connectionSettings(load, shell));
}

/** As {@link preload}, over connections of any kind: `open` gives new ones for each attempt. */
export async function preloadOver(
  open: () => Promise<readonly DrivenConnection[]>,
  keys: number,
  clock: Clock,
): Promise<void> {
  let failed = await writeAll(open, new WriteEach(keys, (position) => position), clock);
  for (let round = 1; failed.failedKeys.length > 0; round++) {
    const again = failed.failedKeys;
    if (round === ROUNDS_MAX) {
      throw definite('BUSY', `preload: ${again.length} of ${keys} keys were rejected (${failed.lastCode})`);
    }
    await pause(clock, PAUSE_MS);
    failed = await writeAll(open, new WriteEach(again.length, (position) => again[position]!), clock);
  }
}

async function writeAll(
  open: () => Promise<readonly DrivenConnection[]>,
  source: WriteEach,
  clock: Clock,
): Promise<PreloadTally> {
  const connections = await open();
  const tally = new PreloadTally();
  try {
    const driver = new LoadDriver({ clock, connections, source, tally });
    driver.start();
    await untilIdle(driver, tally);
  } finally {
    for (const connection of connections) connection.close();
  }
  if (tally.answered < source.count) {
    throw indefinite('CONNECTION_LOST', `preload: the nodes closed all connections (${tally.lastCode})`);
  }
  return tally;
}

async function untilIdle(driver: LoadDriver, tally: PreloadTally): Promise<void> {
  let answered = -1;
  while (!(await driver.idle(STALL_MS))) {
    if (tally.answered === answered) {
      const waiting = `${driver.inFlight} keys outstanding`;
      throw indefinite('TIMEOUT', `preload: no response for ${STALL_MS / 1000} s, ${waiting}`);
    }
    answered = tally.answered;
  }
}
