/** The log engine on files in memory, for tests that need a store but no faults. `log-disk.ts` has a disk that can fail. */
import { SeededRandom } from '../../src/base/seeded-random.ts';
import type { Clock } from '../../src/ports/clock.ts';
import { LogEngine, type LogEngineOptions } from '../../src/storage/log/log-engine.ts';
import { MemoryDirectory } from '../../src/storage/memory-directory.ts';

/**
 * An empty engine, not yet open. It keeps its data when it is closed. Writes complete in microtasks, but long work pauses with `clock.defer`.
 * @param options pass the same `directory` again for the engine of a restarted process.
 */
export function memoryStore(clock: Clock, options: Partial<LogEngineOptions> = {}): LogEngine {
  return new LogEngine({ directory: new MemoryDirectory(), clock, random: new SeededRandom(1), ...options });
}
