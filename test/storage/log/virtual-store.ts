/** A log engine on a simulated disk, with the real event loop. */
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { SystemClock } from '../../../src/os/system-clock.ts';
import type { EngineEntry, EngineScan } from '../../../src/ports/storage-engine.ts';
import { LogEngine, type LogEngineOptions } from '../../../src/storage/log/log-engine.ts';
import { VirtualFiles } from '../../support/virtual-directory.ts';

export class VirtualStore {
  readonly disk: VirtualFiles;
  engine!: LogEngine;
  readonly #random: SeededRandom;
  readonly #options: Partial<LogEngineOptions>;

  constructor(options: Partial<LogEngineOptions> = {}, seed = 1) {
    this.#random = new SeededRandom(seed);
    this.#options = options;
    this.disk = new VirtualFiles(this.#random);
    this.disk.isInPageCache = () => true;
  }

  async open(): Promise<this> {
    const clock = new SystemClock();
    const ports = { directory: this.disk.directory(clock), clock, random: this.#random };
    this.engine = new LogEngine({ ...ports, ...this.#options });
    await this.engine.open();
    return this;
  }

  /** An entry without a value is deleted. */
  write(entries: readonly (readonly [Uint8Array, (Uint8Array | undefined)?])[]): Promise<void> {
    const batch = this.engine.batch();
    for (const [key, value] of entries)
      if (value === undefined) batch.delete(key);
      else batch.put(key, value);
    return new Promise((resolve, reject) =>
      batch.write(true, (error) => (error ? reject(error) : resolve())),
    );
  }

  async read(range: EngineScan, count = Infinity): Promise<EngineEntry[]> {
    const iterator = this.engine.iterate(range);
    try {
      return await iterator.next(count);
    } finally {
      await iterator.close();
    }
  }
}
