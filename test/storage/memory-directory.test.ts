import t from 'tap';
import { SystemClock } from '../../src/os/system-clock.ts';
import { MemoryDirectory } from '../../src/storage/memory-directory.ts';
import { storageEngineContract } from '../contract/storage-engine.ts';
import { memoryStore } from '../support/memory-store.ts';

storageEngineContract(t, () => {
  const [clock, directory] = [new SystemClock(), new MemoryDirectory()];
  return { engine: memoryStore(clock, { directory }), restarted: () => memoryStore(clock, { directory }) };
});
