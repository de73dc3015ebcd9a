/**
 * Lists, kills and unblocks the Redis clients of all nodes. A node answers its peers even with `--redis-client-list node`. The sender has
 * checked the user's permission.
 *
 * Only ids that are unique in the cluster leave a node, or are accepted from another, so an id never selects the wrong client.
 */
import { definite, indefinite } from '../../../base/errors.ts';
import { Semaphore } from '../../../base/semaphore.ts';
import type { Clock } from '../../../ports/clock.ts';
import { within } from '../../../ports/pause.ts';
import type { ResultMemory } from '../../../scheduling/result-memory.ts';
import {
  handle,
  type PeerRpc,
  peerRpc,
  type ReplyOf,
  type RequestOf,
  type RpcPeer,
} from '../../../wire/peer-rpc.ts';
import * as s from '../../../wire/schema.ts';
import {
  type ClientContext,
  clientLine,
  type KillFilter,
  type ListFilter,
  matchesFilter,
  typeOfClient,
} from './client-list.ts';
import type { Clients } from './clients.ts';

const IDS_MAX = 10_000;
const PAGE_BYTES = 128 * 1024;
/** Longer fields are cut, so that every line fits a page. */
const FIELD_BYTES_MAX = 4096;
const CALL_MS = 2000;
const LIST_MS = 10_000;
/** It bounds the work that one node's clients cause on the others. */
const LISTS_AT_ONCE = 4;

const clientType = s.optional(s.oneOf('normal', 'master', 'replica', 'pubsub'));
const text = s.optional(s.string);
const killFields = {
  type: clientType,
  address: text,
  localAddress: text,
  user: text,
  ageMinSeconds: s.optional(s.number),
};

export const CLIENT_LIST = peerRpc('CLIENT_LIST', 0xa9, {
  request: s.map({ after: s.count, type: clientType, ids: s.optional(s.array(s.count, IDS_MAX)) }),
  reply: s.map({ lines: s.string, next: s.optional(s.count) }),
});

export const CLIENT_END = peerRpc('CLIENT_END', 0xaa, {
  request: s.steps({
    kill: { id: s.count, ...killFields },
    unblock: { id: s.count, mode: s.oneOf('timeout', 'error') },
  }),
  reply: s.map({ count: s.integer(0, 1) }),
});

export const CLIENT_KILL = peerRpc('CLIENT_KILL', 0xae, {
  feature: 'client-kill',
  request: s.map(killFields),
  reply: s.map({ count: s.count }),
});

type Page = ReplyOf<typeof CLIENT_LIST>;

export interface ClientsPeer extends RpcPeer {
  readonly name: string;
  readonly isUp: boolean;
  readonly isLive: boolean;
  readonly hasFailedStorage: boolean;
  supports(rpc: PeerRpc): boolean;
}

export interface ClusterClientsOptions {
  readonly clock: Clock;
  readonly clients: Clients;
  readonly address: () => string;
  readonly peers: () => Iterable<ClientsPeer>;
}

export class ClusterClients {
  readonly handlers = [
    handle(CLIENT_LIST, (request) => this.#page(request)),
    handle(CLIENT_END, (request) => ({ count: this.#end(request) ? 1 : 0 })),
    handle(CLIENT_KILL, (filter) => ({ count: this.#killAll(filter) })),
  ];
  readonly #options: ClusterClientsOptions;
  readonly #lists = new Semaphore(LISTS_AT_ONCE);

  constructor(options: ClusterClientsOptions) {
    this.#options = options;
  }

  /** The lines of this node, and then those of each peer that answers. @throws KvError `TOO_LARGE` or `BUSY` */
  async list({ type, ids }: ListFilter, memory: ResultMemory): Promise<string> {
    if (ids !== undefined && ids.length > IDS_MAX)
      throw definite('TOO_LARGE', `CLIENT LIST takes at most ${IDS_MAX} ids`);
    const filter = { type, ids: ids?.filter(isId) };
    const deadlineMs = this.#options.clock.monotonicMs() + LIST_MS;
    return memory.run(() => this.#lists.run(1, () => this.#collect(filter, memory, deadlineMs)));
  }

  /** Closes the other nodes' clients that match the whole filter. @returns their number. @throws KvError if a node does not answer. */
  async kill({ id, type, address, localAddress, user, ageMinSeconds }: KillFilter): Promise<number> {
    if ([address, localAddress, user].some((value = '') => value.length > FIELD_BYTES_MAX)) return 0;
    const filter = { type, address, localAddress, user, ageMinSeconds };
    if (id !== undefined) return this.#endOnPeers({ step: 'kill', id, ...filter });
    const { count, silent } = await this.#callAll(CLIENT_KILL, filter);
    if (silent === '') return count;
    throw indefinite('TIMEOUT', `${silent} did not answer, and may still have such clients; try again`);
  }

  /** Ends the wait of another node's client. Returns 0 or 1. */
  unblock(id: number, mode: 'timeout' | 'error'): Promise<number> {
    return this.#endOnPeers({ step: 'unblock', id, mode });
  }

  /** Each round reserves and fetches one page of every node that has more. */
  async #collect(filter: ListFilter, memory: ResultMemory, deadlineMs: number): Promise<string> {
    const { clock } = this.#options;
    const peers = this.#peers(CLIENT_LIST).filter((peer) => peer.isLive || peer.hasFailedStorage);
    const nodes = [undefined, ...peers].map((peer) => ({ peer, lines: '', after: 0, isDone: false }));
    for (let open = nodes; open.length > 0; open = open.filter(({ isDone }) => !isDone)) {
      if (clock.monotonicMs() >= deadlineMs)
        throw definite('BUSY', 'listing the clients of all nodes took too long; retry later');
      memory.cover(nodes.reduce((bytes, { lines }) => bytes + lines.length, open.length * PAGE_BYTES));
      await Promise.all(
        open.map(async (node) => {
          const request = { ...filter, after: node.after };
          const page =
            node.peer === undefined ? this.#page(request) : await this.#call(node.peer, CLIENT_LIST, request);
          node.lines += page?.lines ?? '';
          node.after = page?.next ?? 0;
          node.isDone = page?.next === undefined;
        }),
      );
    }
    return nodes.map(({ lines }) => lines).join('');
  }

  #page({ after, type, ids }: RequestOf<typeof CLIENT_LIST>): Page {
    const { clients } = this.#options;
    const wanted = ids && new Set(clients.isClusterWide ? ids : []);
    const context = { ...this.#context(), hidesIds: !clients.isClusterWide, fieldBytesMax: FIELD_BYTES_MAX };
    let lines = '';
    for (const client of clients.all()) {
      if (client.id <= after || wanted?.has(client.id) === false) continue;
      if (type !== undefined && typeOfClient(client) !== type) continue;
      const line = clientLine(client, context);
      if (lines.length + line.length > PAGE_BYTES) return { lines, next: client.id - 1 };
      lines += line;
    }
    return { lines };
  }

  async #endOnPeers(request: RequestOf<typeof CLIENT_END>): Promise<number> {
    if (!isId(request.id)) return 0;
    const { count, silent } = await this.#callAll(CLIENT_END, request);
    if (count > 0 || silent === '') return count;
    throw indefinite('TIMEOUT', `${silent} did not answer, and may have that client; check CLIENT LIST`);
  }

  /** It also asks a connected peer that is silent, because that still has its clients when it resumes. */
  async #callAll<Q>(rpc: PeerRpc<Q, { readonly count: number }>, request: NoInfer<Q>) {
    const peers = this.#peers(rpc);
    const replies = await Promise.all(peers.map((peer) => this.#call(peer, rpc, request)));
    return {
      count: replies.reduce((sum, reply) => sum + (reply?.count ?? 0), 0),
      silent: peers.flatMap(({ name }, i) => (replies[i] === undefined ? name : [])).join(', '),
    };
  }

  #killAll(request: RequestOf<typeof CLIENT_KILL>): number {
    const [filter, context] = [{ ...request, skipMe: false }, this.#context()];
    const matches = this.#options.clients
      .all()
      .filter((client) => matchesFilter(client, filter, undefined, context));
    for (const client of matches) client.kill();
    return matches.length;
  }

  #end(request: RequestOf<typeof CLIENT_END>): boolean {
    const { clients } = this.#options;
    const client = clients.isClusterWide ? clients.find(request.id) : undefined;
    if (client === undefined) return false;
    if (request.step === 'unblock') {
      const { waiting } = client;
      client.faults.run(() => waiting?.unblock(request.mode));
      return waiting !== undefined;
    }
    const isMatch = matchesFilter(client, { ...request, skipMe: false }, undefined, this.#context());
    if (isMatch) client.kill();
    return isMatch;
  }

  /** Undefined if the peer fails, or is late. */
  #call<Q, R>(peer: ClientsPeer, rpc: PeerRpc<Q, R>, request: NoInfer<Q>): Promise<R | undefined> {
    return within(this.#options.clock, CALL_MS, peer.call(rpc, request, CALL_MS)).catch(() => undefined);
  }

  #peers(rpc: PeerRpc): ClientsPeer[] {
    return [...this.#options.peers()].filter((peer) => peer.isUp && peer.supports(rpc));
  }

  #context(): ClientContext {
    return { nowMs: this.#options.clock.monotonicMs(), localAddress: this.#options.address() };
  }
}

function isId(id: number): boolean {
  return Number.isSafeInteger(id) && id > 0;
}
