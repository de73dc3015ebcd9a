/** A client that lists ranges through the services of the nodes. It records its pages, and adds each entry to the history as a read. */

import { latin1, latin1Bytes } from '../../../src/base/bytes.ts';
import { definite, KvError } from '../../../src/base/errors.ts';
import type { KeyRange } from '../../../src/base/key-range.ts';
import type { ListEntry, ListPage, ListRequest } from '../../../src/features/listing/list/request.ts';
import { pause, within } from '../../../src/ports/pause.ts';
import { listingOf } from '../../support/sessions.ts';
import { sessionAt, valueText } from '../../support/watch-recorder.ts';
import type { ListedPage } from '../checkers/listings.ts';
import { nameOf } from '../values.ts';
import type { WorkloadContext } from '../workload.ts';

const PAGE_MS_MAX = 6000;
const RETRY_MS = 150;
/** Above all keys of a run. */
const END = '\xff';

export interface Query extends Pick<ListRequest, 'limit' | 'returns'> {
  readonly bounds: { readonly prefix?: string; readonly from?: string; readonly to?: string };
  readonly isReverse: boolean;
}

export class Lister {
  readonly #name: string;
  readonly #context: WorkloadContext;
  readonly #nextNode: () => string;

  /** @param nextNode chooses the node for each attempt at a page. */
  constructor(name: string, context: WorkloadContext, nextNode: () => string) {
    this.#name = name;
    this.#context = context;
    this.#nextNode = nextNode;
  }

  /** Retries failed pages until the deadline. @returns why the listing is incomplete, if it is. */
  async list({ bounds, ...query }: Query, deadlineMs: number): Promise<string | undefined> {
    const { cluster, history, transcript } = this.#context;
    const encoded = Object.fromEntries(Object.entries(bounds).map(([name, key]) => [name, latin1Bytes(key)]));
    let range = rangeOf(bounds);
    let cursor: Uint8Array | undefined;
    let problem = 'too slow';
    while (this.#now < deadlineMs) {
      const [at, startedAt] = [this.#nextNode(), this.#now];
      const by = `${this.#name}@${at}`;
      const what = `list ${query.returns}${query.isReverse ? ' in reverse' : ''} of ${JSON.stringify(range)}`;
      const page = await this.#fetch(at, { ...encoded, ...query, cursor });
      if (page instanceof KvError) {
        const { code, message } = page;
        problem = `${code} ${message}`;
        history.count('list page', { kind: 'error', code, message, definite: page.definite }, this.#now);
        transcript.tell(by, `${what} → ${problem}`);
        await pause(cluster.clock, RETRY_MS);
        continue;
      }
      cursor = page.cursor;
      const boundary = cursor && latin1(cursor, 1);
      const keys = query.returns === 'count' ? undefined : page.entries.map(({ key }) => latin1(key));
      const listed = {
        ...range,
        ...query,
        by,
        startedAt,
        endedAt: this.#now,
        boundary,
        keys,
        count: page.count,
      };
      history.pages.push(listed);
      history.count('list page', { kind: 'absent' }, this.#now);
      transcript.tell(by, `${what} → ${keys ?? page.count} (${(this.#now - startedAt).toFixed(1)} ms)`);
      if (query.returns === 'values') for (const entry of page.entries) this.#addRead(entry, listed);
      if (boundary === undefined) return undefined;
      range = { ...range, [query.isReverse ? 'to' : 'from']: boundary };
      // A page from a single replica can take no time at all.
      await pause(cluster.clock, 1);
    }
    return problem;
  }

  async #fetch(at: string, request: ListRequest): Promise<ListPage | KvError> {
    const { cluster } = this.#context;
    const machine = cluster.machine(at);
    const { node } = machine;
    if (node?.host === undefined || machine.clock.isPaused)
      return definite('CONNECT_FAILED', 'the node is down');
    try {
      const page = await within(cluster.clock, PAGE_MS_MAX, listingOf(sessionAt(cluster, at)).list(request));
      return page !== undefined && machine.node === node ? page : definite('TIMEOUT', 'no reply');
    } catch (error) {
      if (error instanceof KvError) return error;
      throw error;
    }
  }

  #addRead(entry: ListEntry, { by, startedAt, endedAt }: ListedPage): void {
    const { history, keys } = this.#context;
    const key = latin1(entry.key);
    if (keys.opaque.includes(key)) return;
    const value = nameOf(valueText(entry));
    const call = { by, calledAt: startedAt, returnedAt: endedAt };
    if (keys.transactional.includes(key))
      history.transactions.push({
        ...call,
        accesses: [{ kind: 'read', key, value }],
        attempted: [],
        outcome: 'ok',
        isAtomic: true,
      });
    else history.add(key, { ...call, kind: 'read', value }, entry.version);
  }

  get #now(): number {
    return this.#context.cluster.clock.monotonicMs();
  }
}

function rangeOf({ prefix = '', from = '', to = END }: Query['bounds']): KeyRange {
  const last = prefix.length - 1;
  const end = last < 0 ? END : prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
  return { from: from > prefix ? from : prefix, to: to < end ? to : end };
}
