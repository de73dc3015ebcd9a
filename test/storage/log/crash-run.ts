/**
 * One store that is killed, loses power, is damaged, fills up and fails, over and over, beside a map of what was acknowledged.
 * Everything follows from the seed.
 */
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { SystemClock } from '../../../src/os/system-clock.ts';
import { LogEngine } from '../../../src/storage/log/log-engine.ts';
import { VirtualFiles } from '../../support/virtual-directory.ts';
import { LogHistory } from './log-history.ts';

const ROUNDS = 12;
const clock = new SystemClock();

interface End {
  readonly name: string;
  /** What programs do leaves nothing to complain of. */
  readonly isSound: boolean;
  /** At most one copy of the vital notes may be gone. */
  readonly hasCopies: boolean;
}

/** How a round ends. */
const ENDS: readonly End[] = [
  { name: 'stop', isSound: true, hasCopies: true },
  { name: 'kill', isSound: true, hasCopies: true },
  { name: 'power', isSound: false, hasCopies: false },
  { name: 'damage after stop', isSound: false, hasCopies: true },
  { name: 'damage after kill', isSound: false, hasCopies: true },
  { name: 'full', isSound: true, hasCopies: true },
  { name: 'failed sync', isSound: true, hasCopies: true },
  // The system has dropped from memory what the sync should have written.
  { name: 'lost sync', isSound: false, hasCopies: false },
];

export interface CrashRun {
  /** What was wrong; undefined: nothing. */
  readonly problem: string | undefined;
  /** How the rounds ended until then. */
  readonly story: string;
}

export async function crashRun(seed: number): Promise<CrashRun> {
  const random = new SeededRandom(seed);
  const disk = new VirtualFiles(random);
  const history = new LogHistory(random, seed % 3 === 0);
  const story: string[] = [];
  let last: End = { name: 'new', isSound: true, hasCopies: true };
  let wasDropped = false;
  for (let round = 0; round < ROUNDS; round++) {
    const sizes = {
      fileBytesMax: 4096,
      fileBytesMin: 1024,
      mergeBytes: round % 3 === 0 ? Infinity : 512,
      garbageBytes: round % 2 === 0 ? 0 : 8192,
    };
    const engine = new LogEngine({ directory: disk.directory(clock), clock, random, ...sizes });
    await engine.open();
    engine.mayZeroFill = (seed + round) % 2 === 0;
    // Damage past the last fsync looks like a power loss. The engine must report that, and keep everything that was fsynced.
    if (last.name === 'damage after kill' && engine.lostTail !== undefined) history.onPowerLoss();
    // A merge leaves a hole for a corrupt entry, which shows as damage if a power loss takes the output's index file.
    const mayShowDamage = !last.isSound && story.some((name) => name.startsWith('damage'));
    const hasNewLoss = engine.hasDroppedWrites && !wasDropped && !mayShowDamage;
    const problem = hasNewLoss
      ? 'a loss that is none'
      : await history.check(engine, last.isSound, last.hasCopies);
    if (problem !== undefined) return { problem, story: story.join(', ') };
    last = ENDS[random.below(ENDS.length)]!;
    story.push(last.name);
    if (last.name === 'full') disk.capacity = disk.used + random.below(4000);
    if (last.name.endsWith('sync')) disk.failingSync = random.below(30);
    await history.write(engine, 5 + random.below(60));
    wasDropped = engine.hasDroppedWrites;
    history.copySome(disk);
    await end(last.name, engine, disk, random);
    if (last.name === 'power' || last.name === 'lost sync') history.onPowerLoss();
    if (last.name.startsWith('damage')) story.push(history.damage(disk));
  }
  return { problem: undefined, story: story.join(', ') };
}

async function end(name: string, engine: LogEngine, disk: VirtualFiles, random: SeededRandom): Promise<void> {
  // After a failed write the node closes the engine, to open it again.
  if (name.endsWith('stop') || name.endsWith('sync')) await engine.close();
  else if (random.below(3) === 0) void engine.close().catch(() => {});
  for (let turns = random.below(20); turns > 0; turns--)
    await new Promise((resolve) => setImmediate(resolve));
  if (name === 'power') disk.losePower();
  else disk.kill();
  if (name === 'lost sync') disk.dropStranded();
  disk.capacity = Infinity;
  disk.failingSync = undefined;
}
