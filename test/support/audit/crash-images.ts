/**
 * Checks what one disk would hold after a crash or a power loss, without causing either. It copies the files now and then, and whenever
 * a merge has removed some. After the run, a new engine opens each copy, and must find the state after some batch that was submitted by
 * then, no earlier than the last that had to survive.
 */
import { crc32 } from 'node:zlib';
import { latin1, latin1Bytes } from '../../../src/base/bytes.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import type { EngineBatch, StorageEngine } from '../../../src/ports/storage-engine.ts';
import {
  CLOCK_KEY,
  CLUSTER_KEY,
  IDENTITY_KEY,
  INTACT_KEY,
  UNSYNCED_KEY,
  VOTES_KEY,
} from '../../../src/storage/keyspace.ts';
import { LogEngine } from '../../../src/storage/log/log-engine.ts';
import type { LogDisk } from '../log-disk.ts';
import { loggedKeys } from '../logged-keys.ts';
import { VirtualClock } from '../virtual-clock.ts';
import { VirtualFiles } from '../virtual-directory.ts';

/** The checksums of values, by engine key in Latin-1; undefined for a deletion. */
type Changes = Map<string, number | undefined>;

interface Expected {
  /** What must survive. */
  readonly state: Changes;
  /** The batches after it, of which any prefix may survive. */
  readonly tail: Changes[];
}

interface Image extends Expected {
  readonly files: VirtualFiles;
  readonly event: string;
}

const EVENTS = ['a power loss', 'a power loss that tears the log', 'a crash'] as const;
const BATCHES_PER_IMAGE = 250;
/** Opening an image takes several milliseconds. */
const IMAGES_MAX = 12;
const DISK_BYTES_MAX = 1024 * 1024;
/** Other nodes rely on these, so every mode fsyncs them. */
const FSYNCED_KEYS: ReadonlySet<string> = new Set(
  [IDENTITY_KEY, CLUSTER_KEY, UNSYNCED_KEY, VOTES_KEY, INTACT_KEY].map((key) => latin1(key)),
);

export class CrashImages {
  readonly #name: string;
  readonly #disk: LogDisk;
  readonly #fsyncsAll: boolean;
  readonly #random = new SeededRandom(1);
  readonly #images: Image[] = [];
  #offered = 0;
  /** Undefined after a failed write or damage, when the files may hold anything. */
  #expected: Expected | undefined;
  /** The first key that was committed without the fsync that it needs. */
  #unsynced: string | undefined;
  #unsyncedBounds = 0;
  #batches = 0;
  #dataFiles = 0;

  /** Observes the engines that the disk creates from now on. */
  constructor(name: string, disk: LogDisk, fsyncsAll: boolean) {
    this.#name = name;
    this.#disk = disk;
    this.#fsyncsAll = fsyncsAll;
    const engine = disk.engine.bind(disk);
    disk.engine = (clock) => this.#observe(engine(clock));
  }

  /** @returns the first violation. */
  async verify(): Promise<string | undefined> {
    if (this.#unsynced !== undefined)
      return `fsync: ${this.#name} commits ${JSON.stringify(this.#unsynced)} without an fsync`;
    for (const image of this.#images) {
      const problem = await findProblem(image);
      if (problem !== undefined) return `crash image: after ${image.event}, ${this.#name} ${problem}`;
    }
    return undefined;
  }

  #observe(engine: StorageEngine): StorageEngine {
    const [open, batch] = [engine.open.bind(engine), engine.batch.bind(engine)];
    engine.batch = () => this.#observeBatch(batch());
    engine.open = () => {
      this.#expected = undefined;
      this.#unsyncedBounds = 0;
      const opening = open();
      // The node awaits the original, so that its start takes no further turn.
      opening.then(
        () => this.#onOpened(),
        () => {},
      );
      return opening;
    };
    return engine;
  }

  /** A start fsyncs all that it finds. */
  #onOpened(): void {
    if (this.#disk.wasDamaged) return;
    const state = new Map(this.#disk.content.entries().map(([id, value]) => [id, crc32(value)]));
    this.#expected = { state, tail: [] };
  }

  #observeBatch(batch: EngineBatch): EngineBatch {
    const changes: Changes = new Map();
    let reliedOn: string | undefined;
    return {
      put: (key, value) => {
        changes.set(latin1(key), crc32(value));
        if (FSYNCED_KEYS.has(latin1(key))) reliedOn = latin1(key);
        batch.put(key, value);
      },
      putWithin: (key, value) => {
        changes.set(latin1(key), crc32(value.bytes.subarray(value.start, value.start + value.length)));
        batch.putWithin(key, value);
      },
      delete: (key) => {
        changes.set(latin1(key), undefined);
        batch.delete(key);
      },
      deleteNameless: (entry) => batch.deleteNameless(entry),
      abandon: () => batch.abandon(),
      write: (sync, done) => {
        const [id] = this.#fsyncsAll ? changes.keys() : [reliedOn];
        if (!sync && id !== undefined) this.#unsynced ??= id;
        if (!sync && changes.has(latin1(CLOCK_KEY))) this.#onUnsyncedBound();
        batch.write(sync, (error) => {
          if (error === undefined) this.#onCommitted(changes, sync);
          else this.#expected = undefined;
          done(error);
        });
      },
    };
  }

  /** A stop stores the exact time in place of the clock bound, which needs no fsync. So one such write may end each run. */
  #onUnsyncedBound(): void {
    if (++this.#unsyncedBounds > 1) this.#unsynced ??= latin1(CLOCK_KEY);
  }

  #onCommitted(changes: Changes, isSynced: boolean): void {
    const [expected, disk] = [this.#expected, this.#disk];
    if (expected === undefined || disk.wasDamaged) return;
    expected.tail.push(changes);
    if (isSynced) for (const each of expected.tail.splice(0)) applyTo(expected.state, each);
    const [before, { dataFiles }] = [this.#dataFiles, disk];
    this.#dataFiles = dataFiles;
    const isDue = ++this.#batches % BATCHES_PER_IMAGE === 0 || dataFiles < before;
    if (isDue && disk.usedBytes <= DISK_BYTES_MAX) this.#offer(expected);
  }

  /** Keeps a uniform sample of the moments. */
  #offer({ state, tail }: Expected): void {
    const place = this.#offered < IMAGES_MAX ? this.#offered : this.#random.below(this.#offered + 1);
    const event = EVENTS[this.#offered++ % EVENTS.length]!;
    if (place >= IMAGES_MAX) return;
    const files = new VirtualFiles(this.#random);
    files.copyFrom(this.#disk);
    const image = { files, event, state: new Map(state), tail: [...tail] };
    if (event === 'a crash') for (const each of image.tail.splice(0)) applyTo(image.state, each);
    else files.losePower(event === 'a power loss');
    this.#images[place] = image;
  }
}

function applyTo(state: Changes, changes: Changes): void {
  for (const [id, sum] of changes)
    if (sum === undefined) state.delete(id);
    else state.set(id, sum);
}

async function findProblem({ files, state, tail }: Image): Promise<string | undefined> {
  const clock = new VirtualClock();
  const engine = new LogEngine({ directory: files.directory(clock), clock, random: new SeededRandom(1) });
  await clock.finish(engine.open());
  if (engine.hasDroppedWrites) return 'would report that fsynced writes are missing';
  const found = (id: string): number | undefined => {
    const value = engine.getSync(latin1Bytes(id));
    return value && crc32(value);
  };
  const wrong = new Set([...state.keys(), ...loggedKeys(files)].filter((id) => found(id) !== state.get(id)));
  for (const changes of tail) {
    if (wrong.size === 0) break;
    for (const [id, sum] of changes)
      if (found(id) === sum) wrong.delete(id);
      else wrong.add(id);
  }
  const [id] = wrong;
  if (id === undefined) return undefined;
  return `would find ${found(id) === undefined ? 'no entry' : 'an outdated entry'} for ${JSON.stringify(id)}`;
}
