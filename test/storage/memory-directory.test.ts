import t from 'tap';
import { SystemClock } from '../../src/os/system-clock.js';
import { MemoryDirectory } from '../../src/storage/memory-directory.js';
import { storageEngineContract } from '../contract/storage-engine.js';
import { memoryStore } from '../support/memory-store.js';

storageEngineContract(t, () => {
  const [clock, directory] = [new SystemClock(), new MemoryDirectory()];
  return { engine: memoryStore(clock, { directory }), restarted: () => memoryStore(clock, { directory }) };
});
