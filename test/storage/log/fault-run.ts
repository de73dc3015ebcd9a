/**
 * One store whose writes and fsyncs fail at seeded points, also while it opens, and that is then reopened, killed or
 * loses power. No file is damaged. Each open must find a prefix of the batches that includes all fsynced ones, and must
 * report no damage.
 */
import { latin1, latin1Bytes } from '../../../src/base/bytes.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { SystemClock } from '../../../src/os/system-clock.ts';
import { IDENTITY_KEY } from '../../../src/storage/keyspace.ts';
import { LogEngine } from '../../../src/storage/log/log-engine.ts';
import { VirtualFiles } from '../../support/virtual-directory.ts';

const ROUNDS = 14;
const ENDS = ['reopen', 'reopen', 'restart', 'kill', 'power', 'power'] as const;
/** Every batch stores its number here. */
const COUNTER = '\0\0batch';
const KEYS = [latin1(IDENTITY_KEY), ...Array.from({ length: 14 }, (_, i) => `\0\x01key-${i}`)];
const clock = new SystemClock();

type Content = ReadonlyMap<string, string>;

export interface FaultCounts {
  failedCalls: number;
  failedOpens: number;
  /** Opens that lacked acknowledged batches, and had to report that. */
  lostTails: number;
  merges: number;
}

export class FaultRun {
  readonly story: string[] = [];
  readonly #counts: FaultCounts;
  readonly #random: SeededRandom;
  readonly #disk: VirtualFiles;
  /** The content after each batch. The first is the empty store. */
  readonly #contents: Content[] = [new Map()];
  #synced = 0;
  #acknowledged = 0;
  /** False after a power loss, and once a process has ended that may have been the one to find a lost tail. */
  #mustReportTail = true;
  /** The last attempt to open did not succeed. */
  #isOpening = false;
  #engine: LogEngine;

  constructor(seed: number, counts: FaultCounts) {
    const random = new SeededRandom(seed);
    this.#counts = counts;
    this.#random = random;
    this.#disk = new VirtualFiles(random);
    this.#disk.needsDirectorySync = true;
    this.#disk.isStranded = () => seed % 3 === 0 || random.below(2) === 0;
    this.#engine = this.#newEngine();
  }

  /** @returns the first violation. */
  async run(): Promise<string | undefined> {
    for (let round = 0; round < ROUNDS; round++) {
      this.#planFaults();
      const opened = await this.#open();
      this.#isOpening = opened !== 'open';
      if (opened === 'open') {
        const problem = this.#check();
        if (problem !== undefined) return problem;
        await this.#write();
        this.#counts.merges += this.#engine.use!.merges;
      }
      await this.#end(opened !== 'interrupted');
    }
    this.#disk.isFailing = () => false;
    await this.#engine.open();
    const problem = this.#check();
    this.#disk.kill();
    return problem;
  }

  #newEngine(): LogEngine {
    const fileBytes = [4096, 16_384, 32_768][this.#random.below(3)]!;
    const sizes = { fileBytesMax: fileBytes, fileBytesMin: fileBytes, garbageBytes: 0 };
    return new LogEngine({ directory: this.#disk.directory(clock), clock, random: this.#random, ...sizes });
  }

  /** One call fails, and sometimes the next few too. */
  #planFaults(): void {
    const random = this.#random;
    const onlySyncs = random.below(3) > 0;
    let before = random.below(onlySyncs ? 40 : 150);
    let failures = [0, 1, 1, 1, 4][random.below(5)]!;
    this.#disk.isFailing = (call) => {
      if ((onlySyncs && call !== 'sync' && call !== 'directory') || before-- > 0 || failures-- <= 0)
        return false;
      this.story.push(`failed ${call}`);
      this.#counts.failedCalls++;
      return true;
    };
  }

  async #open(): Promise<'open' | 'failed' | 'interrupted'> {
    const opening = this.#engine.open().then(
      () => 'open' as const,
      () => 'failed' as const,
    );
    const outcome = await (this.#random.below(5) > 0 ? opening : Promise.race([opening, this.#turns(120)]));
    if (outcome === 'failed') this.#counts.failedOpens++;
    this.story.push(outcome ?? 'interrupted');
    return outcome ?? 'interrupted';
  }

  #check(): string | undefined {
    const engine = this.#engine;
    if (engine.hasDroppedWrites) return 'damage is reported, but no file was damaged';
    const found = new Map([COUNTER, ...KEYS].map((key) => [key, read(engine, key)]));
    if ([...found.values()].includes(undefined)) return 'a key is unreadable';
    const last = Number(found.get(COUNTER));
    if (last < this.#synced) return `fsynced batch ${this.#synced} is lost: the last one is ${last}`;
    const expected = this.#contents[last];
    const wrong = KEYS.find((key) => found.get(key) !== (expected?.get(key) ?? ''));
    if (wrong !== undefined) return `${JSON.stringify(wrong)} is not as batch ${last} left it`;
    if (last < this.#acknowledged && this.#mustReportTail) {
      this.#counts.lostTails++;
      if (engine.lostTail === undefined) return 'a lost tail is not reported';
    }
    // What an open has shown must survive any later fault.
    this.#contents.length = last + 1;
    this.#synced = this.#acknowledged = last;
    this.#mustReportTail = true;
    return undefined;
  }

  async #write(): Promise<void> {
    const random = this.#random;
    const syncEvery = [1, 6, 30][random.below(3)]!;
    for (let left = random.below(60); left > 0; left--) {
      const number = this.#contents.length;
      const content = new Map(this.#contents.at(-1));
      const batch = this.#engine.batch();
      for (let count = 1 + random.below(3); count > 0; count--) {
        const key = KEYS[random.below(KEYS.length)]!;
        const filler = (random.below(4) === 0 ? '\0' : 'x').repeat(
          random.below(random.below(6) === 0 ? 5000 : 400),
        );
        content.set(key, random.below(3) === 0 ? '' : `${number}${filler}`);
        if (content.get(key) === '') batch.delete(latin1Bytes(key));
        else batch.put(latin1Bytes(key), latin1Bytes(content.get(key)!));
      }
      batch.put(latin1Bytes(COUNTER), latin1Bytes(String(number)));
      this.#contents.push(content);
      const isSync = random.below(syncEvery) === 0;
      const written = new Promise((resolve) => batch.write(isSync, resolve));
      if ((left === 1 && random.below(2) === 0) || (await written) !== undefined) return;
      this.#acknowledged = number;
      if (isSync) this.#synced = number;
      if (random.below(20) === 0) this.#disk.dropStranded();
    }
  }

  async #end(mayClose: boolean): Promise<void> {
    const [random, disk, engine] = [this.#random, this.#disk, this.#engine];
    const chosen = ENDS[random.below(ENDS.length)]!;
    const end = mayClose || chosen === 'power' ? chosen : 'kill';
    this.story.push(end);
    if (random.below(3) === 0) disk.dropStranded();
    if (engine.use !== undefined && random.below(3) === 0) await scan(engine);
    if (end === 'reopen' || end === 'restart') await engine.close();
    else {
      if (random.below(3) === 0) void engine.close();
      await this.#turns(60);
    }
    if (random.below(3) === 0) disk.dropStranded();
    if (end === 'reopen') return;
    if (end === 'power') disk.losePower();
    else disk.kill();
    if (end === 'power' || this.#isOpening) this.#mustReportTail = false;
    this.#engine = this.#newEngine();
  }

  async #turns(max: number): Promise<undefined> {
    for (let turns = this.#random.below(max); turns > 0; turns--) await new Promise(setImmediate);
  }
}

/** An absent key reads as '', and an unreadable one as undefined. */
function read(engine: LogEngine, key: string): string | undefined {
  try {
    return latin1(engine.getSync(latin1Bytes(key)) ?? new Uint8Array(0));
  } catch {
    return undefined;
  }
}

/** A scan can run into the pages that the kernel has dropped. */
async function scan(engine: LogEngine): Promise<void> {
  const iterator = engine.iterate({ from: new Uint8Array(0) });
  await iterator.next(Infinity);
  await iterator.close();
}
