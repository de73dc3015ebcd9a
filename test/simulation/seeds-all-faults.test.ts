/** Runs of the simulator with the seeds of `simulator.txt` and all faults. */
import t from 'tap';
import { ALL_FAULTS, runAll, SEEDS } from './seed-runs.js';

t.test('fixed seeds, all faults', (t) => runAll(t, SEEDS, ALL_FAULTS));
