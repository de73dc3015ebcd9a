/** Long commands at any size, and what they cost on a transaction's view with the worker's pages, which start cold. */
import assert from 'node:assert/strict';
import { latin1, latin1Bytes } from '../../src/base/bytes.ts';
import { definite } from '../../src/base/errors.ts';
import { WorkMeter } from '../../src/base/work-meter.ts';
import type { Collection } from '../../src/collections/collection.ts';
import type { PageRef } from '../../src/collections/tree/page-source.ts';
import { COLLECTION_COMMANDS } from '../../src/ops/collections/all.ts';
import { runCommand } from '../../src/ops/collections/operations.ts';
import { Workspace } from '../../src/ops/collections/workspace.ts';
import { ABSENT, type FoundKey } from '../../src/ops/key-view.ts';
import { bytesOfPages } from '../../src/replication/pages/batches.ts';
import { BlockingPages } from '../../src/transactions/long/blocking-pages.ts';
import { TransactionView } from '../../src/transactions/view.ts';
import { NO_VERSION } from '../../src/version/version.ts';
import { HASH_LO, PageShelf } from './page-shelf.ts';

type Words = readonly string[];

const UNLIMITED = Number.POSITIVE_INFINITY;
const SETTINGS = { bytesMax: 2 ** 30, seed: 1 };
const ARGUMENTS_MAX = 2000;

export interface Cost {
  readonly steps: number;
  /** The bytes of each fetch of pages. */
  readonly fetches: readonly number[];
  /** The most that the view has reserved, and the size of the new pages and the last reply. */
  readonly peakBytes: number;
  readonly resultBytes: number;
  /** The beginning of the last reply. */
  readonly reply: string;
}

export class Store {
  readonly #states = new Map<string, FoundKey>();
  readonly #shelves = new Map<string, PageShelf>();
  readonly #pageBytes: number;
  #fetches: number[] = [];
  #runs = 0;

  constructor(pageBytes = 2048) {
    this.#pageBytes = pageBytes;
  }

  /** Stores a collection. @param argumentsOf those of the command for one element. */
  fill([command, key]: Words, count: number, argumentsOf: (i: number) => Words): void {
    const commands: Words[] = [];
    for (let first = 0; first < count; first += ARGUMENTS_MAX) {
      const args = Array.from({ length: Math.min(ARGUMENTS_MAX, count - first) }, (_, i) =>
        argumentsOf(first + i),
      );
      commands.push([command!, key!, ...args.flat()]);
    }
    this.apply(commands);
  }

  /** Runs the commands on one view, and stores their collections. */
  apply(commands: Iterable<Words>): void {
    const view = this.#view();
    for (const words of commands) run(view, words);
    for (const [key, written] of view.writes) {
      const stored = this.#shelfOf(key).write(written.value as Collection);
      this.#states.set(key, { value: stored, expiryMs: 0, version: NO_VERSION });
    }
  }

  /** Runs the commands on one view, and stores nothing. */
  costOf(commands: Iterable<Words>): Cost {
    let [peakBytes, reply] = [0, new Uint8Array(0) as Uint8Array];
    const view = this.#view((bytes) => {
      peakBytes = Math.max(peakBytes, bytes);
    });
    const error = definite('TOO_LARGE', 'too much work');
    const meter = new WorkMeter({ kind: 'whole', stepsMax: UNLIMITED, batchSteps: UNLIMITED, error });
    meter.measure(() => {
      for (const words of commands) reply = run(view, words);
    });
    assert.ok(!view.isVoid);
    let resultBytes = reply.length;
    for (const { value } of view.writes.values())
      resultBytes += (value as Collection | undefined)?.freshBytes ?? 0;
    return {
      steps: meter.steps,
      fetches: this.#fetches,
      peakBytes,
      resultBytes,
      reply: latin1(reply.subarray(0, 20)).split('\r')[0]!,
    };
  }

  #view(onKept: (bytes: number) => void = () => {}): TransactionView {
    this.#fetches = [];
    const questions = {
      pages: (key: string, refs: readonly PageRef[]) => this.#fetch(key, refs),
      hash: () => HASH_LO,
    };
    const paging = {
      pageBytes: this.#pageBytes,
      plainStringBytesMax: Infinity,
      serial: [++this.#runs, 0],
    } as const;
    return new TransactionView({
      states: { get: (name) => this.#states.get(name) ?? { ...ABSENT, version: NO_VERSION }, size: 0 },
      pages: new BlockingPages(questions, { onLeaf() {} }, paging),
      access: { requireRead() {}, requireWrite() {}, requireOperation() {} },
      limits: {
        keysMax: UNLIMITED,
        writtenBytesMax: UNLIMITED,
        copiedBytesMax: UNLIMITED,
        heldBytesMax: UNLIMITED,
      },
      nowMs: 1000,
      isReadOnly: false,
      onKept,
    });
  }

  #fetch(key: string, refs: readonly PageRef[]): Uint8Array[] {
    assert.equal(new Set(refs.map(({ name }) => name)).size, refs.length, 'a fetch names each page once');
    this.#fetches.push(bytesOfPages(refs));
    return refs.map(({ name }) => this.#shelfOf(key).stored.get(name)!);
  }

  #shelfOf(key: string): PageShelf {
    if (!this.#shelves.has(key)) this.#shelves.set(key, new PageShelf(this.#pageBytes, key));
    return this.#shelves.get(key)!;
  }
}

/** `copy` stands for RENAME, COPY and MOVE, which the gateway defines. */
function run(view: TransactionView, [name, ...args]: Words): Uint8Array {
  return view.command(() => {
    const load = (key: string) => view.read(latin1Bytes(key));
    if (name === 'copy') {
      view.write(latin1Bytes(args[1]!), load(args[0]!));
      return latin1Bytes(':1');
    }
    const keys = new Workspace(load, SETTINGS, view.nowMs);
    const { reply, changes } = runCommand(COLLECTION_COMMANDS.get(name)!, args, keys, { protocol: 2 });
    view.keepResult(reply.length);
    for (const [key, state] of changes) view.write(latin1Bytes(key), state);
    return reply;
  });
}

const job = (i: number) => `{"id":${i},"data":"`.padEnd(400, 'x');
const member = (i: number) => `member:${String(i).padStart(9, '0')}`;
/** Unrelated to the order of the members. */
const scoreOf = (i: number) => String(Math.imul(i, 0x9e3779b1) >>> 12);

/** A list of `n` jobs, of which every fifth is equal. Sets and sorted sets of `3 n`, which overlap by half. */
export function storeOf(n: number): Store {
  const store = new Store();
  store.fill(['rpush', 'list'], n, (i) => [job(i % 5 === 0 ? 0 : i)]);
  for (const [suffix, first] of [
    ['a', 0],
    ['b', 1.5 * n],
  ] as const) {
    store.fill(['sadd', `s${suffix}`], 3 * n, (i) => [member(first + i)]);
    store.fill(['zadd', `z${suffix}`], 3 * n, (i) => [scoreOf(first + i), member(first + i)]);
  }
  return store;
}

export interface LongCommand {
  readonly commands: Iterable<Words>;
  readonly reply: string;
}

function* times(count: number, wordsOf: (i: number) => Words): Generator<Words> {
  for (let i = 0; i < count; i++) yield wordsOf(i);
}

/** By name. Each can run once. */
export function longCommands(n: number): Record<string, LongCommand> {
  const one = (reply: string, line: string, ...more: Words) => ({
    commands: [[...line.split(' '), ...more]],
    reply,
  });
  const loop = (reply: string, wordsOf: (i: number) => Words) => ({ commands: times(n / 2, wordsOf), reply });
  return {
    'LREM of the last': one(':1', 'lrem list 1', job(n - 1)),
    'LREM of a fifth': one(`:${n / 5}`, 'lrem list 0', job(0)),
    LINSERT: one(`:${n + 1}`, 'linsert list before', job(n - 1), 'new'),
    LTRIM: one('+OK', `ltrim list 10 ${n / 2}`),
    LPOP: one(`*${n}`, `lpop list ${n}`),
    COPY: one(':1', 'copy list new'),
    ZUNIONSTORE: one(`:${4.5 * n}`, 'zunionstore new 2 za zb'),
    ZINTERSTORE: one(`:${1.5 * n}`, 'zinterstore new 2 za zb'),
    ZDIFFSTORE: one(`:${1.5 * n}`, 'zdiffstore new 2 za sb'),
    ZRANGESTORE: one(`:${3 * n}`, 'zrangestore new za 0 -1'),
    ZUNION: one(`*${9 * n}`, 'zunion 2 za zb withscores'),
    SUNIONSTORE: one(`:${4.5 * n}`, 'sunionstore new sa sb'),
    SINTERSTORE: one(`:${1.5 * n}`, 'sinterstore new sa sb'),
    SDIFF: one(`*${1.5 * n}`, 'sdiff sa sb'),
    SINTERCARD: one(`:${1.5 * n}`, 'sintercard 2 sa sb'),
    'ZREMRANGEBYRANK of a third': one(`:${n}`, `zremrangebyrank za 0 ${n - 1}`),
    'ZREMRANGEBYRANK of two thirds': one(`:${2 * n}`, `zremrangebyrank za ${n} -1`),
    ZPOPMIN: one(`*${2 * n}`, `zpopmin za ${n}`),
    'ZREM in a loop': loop(':1', (i) => ['zrem', 'za', member(6 * i)]),
    'RPUSH in a loop': loop(`:${n / 2}`, (i) => ['rpush', 'new', job(i)]),
    'LREM in a loop': loop(':1', (i) => ['lrem', 'list', '1', job(i % 5 === 0 ? 0 : i)]),
    'SADD in a loop': loop(':1', (i) => ['sadd', 'new', scoreOf(i) + member(i)]),
  };
}
