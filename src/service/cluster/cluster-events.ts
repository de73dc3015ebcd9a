/** Gathers the members' event histories. It needs no quorum. Callers that ask at the same time share the work. */
import type { EventsReport, EventsRequest } from '../../base/cluster-event.ts';
import { spend } from '../../base/work-meter.ts';
import { askMembers, type Members } from '../../links/ask-members.ts';
import type { DeleteWatch } from '../../monitoring/events/delete-watch.ts';
import { type EventHistory, HISTORY_MAX, RECORDED_EVENT } from '../../monitoring/events/event-history.ts';
import {
  eventFor,
  type MergedEvent,
  mergeEvents,
  selectEvents,
} from '../../monitoring/events/merge-events.ts';
import type { WorkBudget } from '../../scheduling/work-budget.ts';
import { handle, peerRpc } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';
import type { CallerAccess } from '../access/caller-access.ts';

export const EVENT_HISTORY = peerRpc('EVENT_HISTORY', 0xba, {
  request: s.map({}),
  reply: s.map({ events: s.array(RECORDED_EVENT, HISTORY_MAX) }),
});

/** The work of merging one event. */
const EVENT_STEPS = 10;

export interface ClusterEventsOptions extends Members {
  readonly history: Pick<EventHistory, 'events'>;
  readonly deletes: Pick<DeleteWatch, 'review'>;
  readonly work: WorkBudget;
}

type Gathered = Pick<EventsReport, 'missing'> & { readonly all: readonly MergedEvent[] };

export class ClusterEvents {
  readonly handlers = [handle(EVENT_HISTORY, () => this.#own())];
  readonly #options: ClusterEventsOptions;
  #gathering: Promise<Gathered> | undefined;

  constructor(options: ClusterEventsOptions) {
    this.#options = options;
  }

  async report(request: EventsRequest, reader: Pick<CallerAccess, 'maySeeAllUnder'>): Promise<EventsReport> {
    this.#gathering ??= this.#gather().finally(() => {
      this.#gathering = undefined;
    });
    const { all, missing } = await this.#gathering;
    const { events, hasMore } = selectEvents(all, request);
    const maySee = (prefix: Uint8Array) => reader.maySeeAllUnder(prefix);
    return { events: events.map((event) => eventFor(event, maySee)), hasMore, missing };
  }

  /** Takes whole histories, because a later record of an event is recognized only beside the earlier ones. */
  async #gather(): Promise<Gathered> {
    const { replies, missing } = await askMembers(this.#options, EVENT_HISTORY, {}, this.#own());
    const histories = new Map([...replies].map(([name, { events }]) => [name, events]));
    const all = await this.#options.work.run(() => {
      for (const { length } of histories.values()) spend(length * EVENT_STEPS);
      return mergeEvents(histories);
    });
    return { all, missing };
  }

  #own() {
    this.#options.deletes.review();
    return { events: [...this.#options.history.events] };
  }
}
