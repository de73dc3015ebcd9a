/** The limit on the pages that requests keep. */
import t from 'tap';
import { REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.ts';
import { type Holding, ScopeMemory } from '../../src/replication/pages/scope-memory.ts';
import { MemoryBudget } from '../../src/scheduling/memory/budget.ts';
import { RecordedLog } from '../storage/fixtures/recorded-log.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

const KIB = 1024;

// Large scopes share 256 KiB. A step is a scope's name with the KiB to reserve, `end`, or `wait`.
for (const [name, steps, expected] of [
  ['one scope at a time exceeds the limit', 'a 200, b 200, c 200, b 900', 'a b b'],
  ['the next follows when it ends', 'a 200, b 200, c 200, d 200, b end', 'a b c'],
  ['small scopes pass large ones', 'a 300, b 300, c 10', 'a c'],
  ['all loads of a scope follow together', 'a 300, b 300, c 300, b 300, a end', 'a b b'],
  ['a scope that has ended holds up no other', 'a 300, b 300, c 300, b end, a end', 'a b c'],
  ['a wait has a deadline', 'a 300, b 300, b wait', 'a BUSY'],
  ['a scope has a limit of its own', 'a 2000, a 100', 'a TOO_LARGE'],
] as const)
  t.test(name, async (t) => {
    const clock = new VirtualClock();
    const budget = new MemoryBudget(clock, new RecordedLog(), 1024 * KIB);
    const memory = new ScopeMemory(clock, budget);
    const holdings = new Map<string, Holding>(
      [...'abcd'].map((id) => [id, { bytes: 0, smallBytes: 0, isReleased: false }]),
    );
    const outcomes: string[] = [];
    for (const [id = '', action] of steps.split(', ').map((step) => step.split(' '))) {
      if (action === 'end') memory.release(holdings.get(id)!);
      else if (action !== 'wait')
        memory.reserve(holdings.get(id)!, Number(action) * KIB).then(
          () => outcomes.push(id),
          ({ code }) => outcomes.push(code),
        );
      await clock.advanceAsync(action === 'wait' ? REQUEST_TIMEOUT_MS_MAX : 1);
    }
    t.equal(outcomes.join(' '), expected);
    for (const holding of holdings.values()) memory.release(holding);
    t.equal(budget.status().usedBytes, 0);
  });
