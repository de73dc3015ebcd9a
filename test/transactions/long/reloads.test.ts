/** What a long run pays for states that do not fit in the worker's cache. */
import t from 'tap';
import { LONG_STEPS_DEFAULT } from '../../../src/base/limits.ts';
import { WorkMeter } from '../../../src/base/work-meter.ts';
import { GrowingAllowance } from '../../../src/transactions/long/allowance.ts';
import { BlockingStates, STATE_CACHE_BYTES } from '../../../src/transactions/long/blocking-states.ts';
import { plainState, type Questions, type RunTask } from '../../../src/transactions/long/messages.ts';
import { NO_VERSION } from '../../../src/version/version.ts';

const [VALUE_BYTES, BLOCK_KEYS] = [16_384, 8];
const state = plainState({ value: new Uint8Array(VALUE_BYTES), expiryMs: 0, version: NO_VERSION });
const blocks = Array.from({ length: (2 * STATE_CACHE_BYTES) / (VALUE_BYTES * BLOCK_KEYS) }, (_, block) =>
  Array.from({ length: BLOCK_KEYS }, (_, at) => `${at}:${block}`),
);

function run(names: readonly string[], passes: number): void {
  const allowance = new GrowingAllowance(LONG_STEPS_DEFAULT, true);
  const task: Partial<RunTask> = { blocks, reloadSteps: blocks.map(() => 4 * VALUE_BYTES * BLOCK_KEYS) };
  const questions: Partial<Questions> = { block: () => Array(BLOCK_KEYS).fill(state) };
  const states = new BlockingStates(task as RunTask, questions as Questions, allowance);
  new WorkMeter(allowance).measure(() => {
    for (let pass = 0; pass < passes; pass++) for (const name of names) states.get(name);
  });
}

t.throws(() => run(blocks.flat(), 20), /exceeded the limit/, 'a loop over dropped values runs out of steps');
t.doesNotThrow(() => run(blocks.flat(), 10), 'ten passes in order complete');
t.doesNotThrow(() => run(blocks.flat().sort(), 3), 'three passes complete although each key loads its block');
