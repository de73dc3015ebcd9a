/** `npm run soak`: runs the randomized tests on fresh seeds. Exits with 1 if a seed or a test failed, and with 2 on a usage error. */
import { spawnSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { messageOf } from '../../src/base/errors.ts';
import { projectRoot } from '../support/project-root.ts';
import { COVERED, Coverage } from './coverage.ts';
import { INSTRUMENTS, type Instrument, instrumentNamed } from './instruments.ts';
import { soak } from './soak.ts';

const USAGE = `npm run soak -- [options]
  --minutes 30            start no batch of seeds after this long (default: 30)
  --only explorer,fuzz    some of: ${INSTRUMENTS.map(({ name }) => name).join(', ')};
                          or the simulator with fixed flags, such as simulator-queues-pages
  --jobs 2                batches at a time (default: one per core); torture always runs alone
  --coverage              list the functions of ${COVERED.join(', ')} that no run executed
  --full                  first run all tests in their full form, in addition to the minutes`;

function commandLine(): {
  instruments: readonly Instrument[];
  durationMs: number;
  jobs: number;
  coverage: Coverage | undefined;
  hasFullForm: boolean;
} {
  const { values } = parseArgs({
    options: {
      minutes: { type: 'string' },
      only: { type: 'string' },
      jobs: { type: 'string' },
      coverage: { type: 'boolean' },
      full: { type: 'boolean' },
      help: { type: 'boolean' },
    },
  });
  if (values.help === true) {
    console.log(USAGE);
    process.exit();
  }
  const minutes = Number(values.minutes ?? 30);
  if (!(minutes > 0 && Number.isFinite(minutes))) throw new Error('--minutes must be a number above 0');
  const jobs = Number(values.jobs ?? availableParallelism());
  if (!Number.isInteger(jobs) || jobs < 1) throw new Error('--jobs must be a whole number above 0');
  return {
    instruments: values.only?.split(',').map(instrumentNamed) ?? INSTRUMENTS,
    durationMs: minutes * 60_000,
    jobs,
    coverage: values.coverage === true ? new Coverage() : undefined,
    hasFullForm: values.full === true,
  };
}

function commandLineOrExit(): ReturnType<typeof commandLine> {
  try {
    return commandLine();
  } catch (error) {
    console.error(`${messageOf(error)}\n${USAGE}`);
    process.exit(2);
  }
}

function passesFullForm(jobs: number): boolean {
  const env = { ...process.env, QUORAL_TESTS: 'full' };
  const args = ['dist/test/all.js', '--jobs', `${jobs}`];
  return spawnSync(process.execPath, args, { cwd: projectRoot(), env, stdio: 'inherit' }).status === 0;
}

const { hasFullForm, ...options } = commandLineOrExit();
const isOk =
  (!hasFullForm || passesFullForm(options.jobs)) && (await soak({ ...options, print: console.log }));
process.exitCode = isOk ? 0 : 1;
