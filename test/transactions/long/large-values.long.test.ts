/** Copying a large value does not send a script to the worker, which would lock the key and copy the value several times more. */
import t from 'tap';
import { WORK_LIMITS } from '../../../src/scheduling/work-budget.ts';
import { countersOn } from '../rig.ts';
import { longRig } from './rig.ts';

const MIB = 1024 * 1024;
const GET = "local v = redis.call('get', KEYS[1])";
const spin = (millions: number) => `for i = 1, ${millions}e6 do end`;
const { cluster, pipeline } = await longRig(['a'], { workLimits: WORK_LIMITS });

for (const { command, bytes, body, runs } of [
  { command: 'EVAL', bytes: 8 * MIB, body: '', runs: 0 },
  { command: 'EVAL_RO', bytes: 8 * MIB, body: '', runs: 0 },
  { command: 'EVAL', bytes: 8 * MIB, body: "redis.call('set', KEYS[1], v)", runs: 0 },
  { command: 'EVAL', bytes: 10, body: spin(5), runs: 1 },
  { command: 'EVAL', bytes: MIB / 4, body: spin(5), runs: 0 },
  { command: 'EVAL', bytes: MIB / 4, body: spin(9), runs: 1 },
  { command: 'EVAL', bytes: 8 * MIB, body: spin(25), runs: 1 },
])
  t.test(`${command} on ${bytes} bytes takes ${runs} long runs: ${body || 'a read'}`, async (t) => {
    await pipeline([['SET', 'k', 'x'.repeat(bytes)]]);
    const { longRuns, attempts } = countersOn(cluster, 'a');
    const [reply] = await pipeline([[command, `${GET} ${body} return v`, '1', 'k']]);
    t.ok(reply!.includes('x'.repeat(bytes)), 'returns the value');
    const counters = countersOn(cluster, 'a');
    t.strictSame([counters.longRuns - longRuns, counters.attempts - attempts], [runs, runs]);
  });
