/** Kills the session whose leader is the argument. The watchdog of `kvcli lock` runs this once kvcli has died. */
import { SystemClock } from '../src/os/system-clock.ts';
import { ProcessSession } from './lock/process-session.ts';

await new ProcessSession(Number(process.argv[2])).stop(new SystemClock(), 0);
