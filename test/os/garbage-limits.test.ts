import t from 'tap';
import { GarbageLimits } from '../../src/os/garbage-limits.ts';

t.test('what each check does about the sizes that it finds', async (t) => {
  let sizes = { youngBytes: 0, usedBytes: 0, bufferBytes: 0 };
  const actions: string[] = [];
  const act = (action: string) => void actions.push(action);
  const limits = new GarbageLimits({ sizes: () => sizes, setFlag: act, collect: act });
  limits.follow({ youngGenerationBytes: 8, oldGarbageBytes: 8, bufferGarbageBytes: 4 });
  const steps = [
    [{ youngBytes: 4, usedBytes: 8, bufferBytes: 10 }, ''],
    [{ youngBytes: 8 }, '--semi-space-growth-factor=1'],
    [{ youngBytes: 2 }, '--semi-space-growth-factor=2'],
    [{ usedBytes: 32 }, '--heap-growing-percent=20'],
    [{ bufferBytes: 14 }, 'young'],
    [{ bufferBytes: 11 }, ''],
    [{ bufferBytes: 20 }, 'young'],
    [{ bufferBytes: 20 }, 'all'],
    // Buffers that survive a full collection are in use.
    [{ bufferBytes: 20 }, ''],
    [{ bufferBytes: 24 }, 'young'],
  ] as const;
  for (const [change, expected] of steps) {
    sizes = { ...sizes, ...change };
    limits.check();
    t.equal(actions.splice(0).join(), expected, JSON.stringify(change));
  }
});
