/**
 * Runs BullMQ's own scripts as a producer and a worker with default settings do, without a node. Each script has its own view, and
 * sees the writes of those before it. A batch of them is then stored and decoded again, like a shared attempt.
 */

import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { encode } from '@msgpack/msgpack';
import { latin1, toBytes } from '../../src/base/bytes.ts';
import { Collection, isCollection } from '../../src/collections/collection.ts';
import { runCounted } from '../../src/gateway/redis/execution/run-statistics.ts';
import { scriptRequest } from '../../src/gateway/redis/execution/script-request.ts';
import { ABSENT, type FoundKey } from '../../src/ops/key-view.ts';
import type { PageLoader } from '../../src/replication/pages/page-loader.ts';
import { POSTPONED, Ticket, WorkBudget } from '../../src/scheduling/work-budget.ts';
import type { Script } from '../../src/scripting/script.ts';
import { SMALL_LIMITS } from '../../src/transactions/limits.ts';
import { RunPages } from '../../src/transactions/pages/run-pages.ts';
import { TransactionView } from '../../src/transactions/view.ts';
import { NO_VERSION } from '../../src/version/version.ts';
import { HeldBytes } from '../../src/wire/resp/held-bytes.ts';
import { ReplyWriter } from '../../src/wire/resp/reply-writer.ts';
import { parseReply, type Reply, show } from '../clients/resp-reply.ts';
import { PageShelf } from '../collections/page-shelf.ts';
import { Rig } from '../gateway/redis/rig.ts';
import { engine } from '../scripting/rig.ts';

/** The number of scripts in a batch. */
export const CONCURRENCY = 50;

const PAGE_BYTES = 2048;
const PREFIX = 'bull:emails:';
const DATA = JSON.stringify({ serial: 1, text: 'x'.repeat(80) });
const LOCK = { token: '3f2c1d9e-8b7a-4c65-9d10-5e4f3a2b1c0d:1', lockDuration: 30_000 };
const FINISH_OPTIONS = encode({ ...LOCK, keepJobs: { count: -1 }, attempts: 0, maxMetricsSize: '' });
const WORKER_KEYS = 'wait active prioritized events stalled limiter delayed paused meta pc';
const ANY_ACCESS = { requireRead() {}, requireWrite() {}, requireOperation() {} };
const MISSING_KEY: FoundKey = { ...ABSENT, version: NO_VERSION };

const sources = createRequire(import.meta.url)('bullmq/dist/cjs/scripts/index.js');
const compile = (name: string) => engine.compile(toBytes(sources[name].content));
const ADD = compile('addStandardJob');
const TAKE = compile('moveToActive');
const FINISH = compile('moveToFinished');

export class QueueJobs {
  /** By key in Latin-1. */
  readonly stored = new Map<string, FoundKey>();
  readonly #written = new Map<string, FoundKey>();
  readonly #shelves = new Map<string, PageShelf>();
  readonly #rig = new Rig();
  readonly #session = this.#rig.connect().session;
  readonly #loader = {
    open: () => ({ source: (key: Uint8Array) => this.#shelfOf(latin1(key)), close() {} }),
  } as unknown as PageLoader;
  #active: string[];
  #nowMs = 1_700_000_000_000;

  /** Adds the backlog, and takes its first jobs. */
  constructor(backlog: number) {
    for (let added = 0; added < backlog; added += CONCURRENCY) this.add();
    const take = () => this.#run(TAKE, `${WORKER_KEYS} marker`, PREFIX, `${this.#nowMs}`, encode(LOCK));
    this.#active = this.#batch(take).map(idOfNextJob);
  }

  /** Adds a batch of jobs. */
  add(): void {
    const keys = 'wait paused meta id completed delayed active events marker';
    const args = [encode([PREFIX, '', 'job', this.#nowMs]), DATA, encode({ attempts: 0 })];
    for (const id of this.#batch(() => this.#run(ADD, keys, ...args))) assert.match(show(id), /^"\d+"$/);
  }

  /** Completes the active jobs. Each script also takes the next job. */
  complete(): void {
    const args = [`${this.#nowMs}`, 'returnvalue', 'null', 'completed', '1', PREFIX, FINISH_OPTIONS, ''];
    this.#active = this.#batch((i) => {
      const id = this.#active[i]!;
      return this.#run(FINISH, `${WORKER_KEYS} completed ${id} metrics:completed marker`, id, ...args);
    }).map(idOfNextJob);
  }

  #batch(run: (i: number) => Reply): Reply[] {
    this.#nowMs += CONCURRENCY;
    const replies = Array.from({ length: CONCURRENCY }, (_, i) => run(i));
    for (const [name, state] of this.#written) this.stored.set(name, this.#store(name, state));
    this.#written.clear();
    return replies;
  }

  #run(script: Script, names: string, ...args: (string | Uint8Array)[]): Reply {
    const keys = names.split(' ').map((name) => toBytes(PREFIX + name));
    const { run } = scriptRequest(this.#session, script, {
      keys,
      argv: args.map(toBytes),
      isReadOnly: false,
    });
    const get = (name: string) => this.#written.get(name) ?? this.stored.get(name) ?? MISSING_KEY;
    const view = new TransactionView({
      limits: SMALL_LIMITS,
      states: { size: keys.length, get },
      pages: new RunPages(this.#loader),
      nowMs: this.#nowMs,
      access: ANY_ACCESS,
      isReadOnly: false,
    });
    const counted = new WorkBudget(this.#rig.clock).attempt(new Ticket('transaction'), () =>
      runCounted(this.#session, () => run(view)),
    );
    assert.ok(counted !== POSTPONED && !view.isVoid);
    for (const [name, state] of view.writes) this.#written.set(name, state);
    const held = new HeldBytes();
    counted.value(new ReplyWriter(held));
    return parseReply(Buffer.from(held.take(0)))!.reply;
  }

  #store(name: string, state: FoundKey): FoundKey {
    if (!isCollection(state.value)) return state;
    const shelf = this.#shelfOf(name);
    const collection = state.value.store(shelf);
    shelf.put(collection.freshPages);
    for (const page of collection.freshPages) shelf.loaded.add(page.name);
    return { ...state, value: Collection.decode(collection.recordValue()) };
  }

  #shelfOf(name: string): PageShelf {
    if (!this.#shelves.has(name)) this.#shelves.set(name, new PageShelf(PAGE_BYTES, name));
    return this.#shelves.get(name)!;
  }
}

function idOfNextJob(reply: Reply): string {
  assert.ok(reply.kind === 'array' && reply.items[1]?.kind === 'bulk', show(reply));
  return reply.items[1].bytes.toString();
}
