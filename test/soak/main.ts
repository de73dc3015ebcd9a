/** `npm run soak`: runs the randomized tests on fresh seeds. Exits with 1 if a seed failed, and with 2 on a usage error. */
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { messageOf } from '../../src/base/errors.js';
import { INSTRUMENTS, type Instrument } from './instruments.js';
import { soak } from './soak.js';

const USAGE = `npm run soak -- [options]
  --minutes 30            start no batch of seeds after this long (default: 30)
  --only explorer,fuzz    some of: ${INSTRUMENTS.map(({ name }) => name).join(', ')}
  --jobs 2                batches at a time (default: one per core); torture always runs alone`;

function commandLine(): { instruments: readonly Instrument[]; durationMs: number; jobs: number } {
  const { values } = parseArgs({
    options: {
      minutes: { type: 'string' },
      only: { type: 'string' },
      jobs: { type: 'string' },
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
  };
}

function instrumentNamed(name: string): Instrument {
  const instrument = INSTRUMENTS.find((each) => each.name === name);
  if (instrument === undefined) throw new Error(`unknown instrument "${name}"`);
  return instrument;
}

function commandLineOrExit(): ReturnType<typeof commandLine> {
  try {
    return commandLine();
  } catch (error) {
    console.error(`${messageOf(error)}\n${USAGE}`);
    process.exit(2);
  }
}

process.exitCode = (await soak({ ...commandLineOrExit(), print: console.log })) ? 0 : 1;
