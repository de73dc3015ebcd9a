/** Gathers the members' load tables and waits. Callers that ask the same question at the same time share the work. */

import type { Dimension, MissingMember } from '../../base/load-report.ts';
import { sharedCall } from '../../base/shared-call.ts';
import { spend } from '../../base/work-meter.ts';
import { askMembers, type Members } from '../../links/ask-members.ts';
import type { Clock } from '../../ports/clock.ts';
import type { WorkBudget } from '../../scheduling/work-budget.ts';
import { mostWaited, type WaitGraph } from '../../transactions/contention/wait-graph.ts';
import { handle, type ReplyOf } from '../../wire/peer-rpc.ts';
import type { Infer } from '../../wire/schema.ts';
import { type LoadHistory, type NodeLoad, REPORT_BYTES_MAX, ROW_STEPS } from './load-history.ts';
import { LoadTable } from './load-table.ts';
import { type HOLDER, LOAD_TABLE, LOAD_WAITS } from './rpcs.ts';

const SOURCE_BYTES_READ = 400;
const SOURCE_CHARACTERS_MAX = 100;
const decoder = new TextDecoder();

export interface ClusterLoadOptions extends Members {
  /** The source of a script in this node's cache. */
  readonly sourceOf: (sha: string) => Uint8Array | undefined;
  readonly clock: Clock;
  readonly work: WorkBudget;
  readonly history: LoadHistory;
  readonly waits: WaitGraph;
}

export interface GatheredLoad extends NodeLoad {
  readonly missing: readonly MissingMember[];
}

export interface GatheredHolders {
  readonly holders: readonly (Infer<typeof HOLDER> & { readonly node: string })[];
  /** The number of waiting requests by key, the largest first. */
  readonly waited: readonly (readonly [key: string, count: number])[];
  readonly missing: readonly MissingMember[];
}

export class ClusterLoad {
  readonly handlers = [
    handle(LOAD_TABLE, ({ by, windowMs }) => this.ownLoad(by, windowMs)),
    handle(LOAD_WAITS, ({ keys }) => this.#ownWaits(keys)),
  ];
  readonly #options: ClusterLoadOptions;
  readonly #loads = new Map<string, Promise<GatheredLoad>>();
  #holders: Promise<GatheredHolders> | undefined;

  constructor(options: ClusterLoadOptions) {
    this.#options = options;
  }

  async ownLoad(by: Dimension, windowMs: number): Promise<NodeLoad> {
    const { clock, history, work } = this.#options;
    const load = await work.run(() => history.report(by, windowMs, clock.monotonicMs()));
    if (by !== 'script') return load;
    return { ...load, rows: load.rows.map((row) => ({ ...row, source: this.#previewOf(row.name) })) };
  }

  /** @param windowMs whole seconds, which bounds the number of concurrent gatherings. */
  load(by: Dimension, windowMs: number): Promise<GatheredLoad> {
    return sharedCall(this.#loads, `${by} ${windowMs}`, async () => {
      const { replies, missing } = await askMembers(
        this.#options,
        LOAD_TABLE,
        { by, windowMs },
        this.ownLoad(by, windowMs),
      );
      const loads = [...replies.values()];
      const table = new LoadTable();
      await this.#options.work.forEach(loads, ({ rows }) => {
        spend(rows.length * ROW_STEPS);
        for (const row of rows) table.add(row);
        table.shrinkTo(REPORT_BYTES_MAX);
      });
      return {
        requests: loads.reduce((sum, load) => sum + load.requests, 0),
        totalMs: loads.reduce((sum, load) => sum + load.totalMs, 0),
        isSampled: loads.some((load) => load.isSampled),
        rows: table.rows(),
        missing,
      };
    });
  }

  holders(): Promise<GatheredHolders> {
    this.#holders ??= this.#gatherHolders().finally(() => {
      this.#holders = undefined;
    });
    return this.#holders;
  }

  /** The first round finds the keys that requests wait for, and the second their holders, which may have millions of others. */
  async #gatherHolders(): Promise<GatheredHolders> {
    const first = await askMembers(this.#options, LOAD_WAITS, { keys: [] }, this.#ownWaits([]));
    const waited = mostWaited([...first.replies.values()].flatMap((reply) => reply.waited));
    if (waited.length === 0) return { holders: [], waited, missing: first.missing };
    const keys = waited.map(([key]) => key);
    const { replies, missing } = await askMembers(
      this.#options,
      LOAD_WAITS,
      { keys },
      this.#ownWaits(keys),
      first.missing,
    );
    const holders = [...replies].flatMap(([node, reply]) =>
      reply.holders.map((holder) => ({ ...holder, node })),
    );
    return { holders, waited, missing };
  }

  async #ownWaits(keys: readonly string[]): Promise<ReplyOf<typeof LOAD_WAITS>> {
    const { waits, work } = this.#options;
    if (keys.length === 0) return { waited: await work.run(() => waits.waited()), holders: [] };
    const holders = await work.run(() => waits.holdersOf(keys));
    return {
      waited: [],
      holders: holders.map((holder) => ({ ...holder, source: this.#previewOf(holder.script) })),
    };
  }

  #previewOf(script = ''): string | undefined {
    const source = this.#options.sourceOf(script);
    if (source === undefined) return undefined;
    const characters = [...decoder.decode(source.subarray(0, SOURCE_BYTES_READ)).replace(/\s+/g, ' ').trim()];
    const isWhole = source.length <= SOURCE_BYTES_READ && characters.length <= SOURCE_CHARACTERS_MAX;
    return characters.slice(0, SOURCE_CHARACTERS_MAX).join('') + (isWhole ? '' : '…');
  }
}
