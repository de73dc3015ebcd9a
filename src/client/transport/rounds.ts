/** Gives each attempt its connection, its place in a round (`pipeline.ts`) and its request id. A request outside any pipeline is simply routed. */
import type { Body } from '../../wire/body.ts';
import { EVAL } from '../../wire/message-type.ts';
import { REFUSALS_MAX } from '../../wire/request-issuer.ts';
import type { ClientConnection } from './client-node.ts';
import type { NodePool } from './node-pool.ts';
import type { AtomicRequest, Request } from './request.ts';
import type { RequestIds } from './request-ids.ts';
import type { Settings } from './settings.ts';

export class Rounds {
  readonly #pool: NodePool;
  readonly #ids: RequestIds;
  readonly #settings: Settings;
  #lastRound = 0;

  constructor(pool: NodePool, ids: RequestIds, settings: Settings) {
    this.#pool = pool;
    this.#ids = ids;
    this.#settings = settings;
  }

  /** Call before each attempt. @returns whether the request must wait for the next round. */
  stalls(request: Request, nowMs: number): boolean {
    const { wave } = request;
    if (wave === undefined) return false;
    if (wave.hasLongReads && request.isRead && !request.failures.isInDoubt) this.unqueue(request);
    if (wave.kind === 'atomic' && !this.#getsId(request)) wave.pipeline?.closeRound();
    return wave.pipeline?.stalls(request, nowMs) === true;
  }

  /** That of the current round. Without one, the request begins a round where it is routed. */
  connectionFor(request: Request, nowMs: number): ClientConnection | undefined {
    const pipeline = request.wave?.pipeline;
    const connection = pipeline?.connection ?? this.#pool.route(request, nowMs);
    if (pipeline !== undefined && pipeline.connection === undefined) {
      pipeline.connection = connection;
      pipeline.round = ++this.#lastRound;
    }
    return connection;
  }

  /** @returns the fields that give the attempt its id and its place. */
  onSend(request: Request, connection: ClientConnection, nowMs: number): Body | undefined {
    const fields = request.isAtomic() ? this.#idFields(request, connection, nowMs) : roundField(request);
    const isUnordered = request.type === EVAL ? !connection.ordersScripts : !request.isAtomic();
    if (isUnordered) request.wave?.pipeline?.closeRound();
    return fields;
  }

  /** Turns a queued read into a plain one. No attempt may be in doubt, or a later write could take effect before the plain read. */
  unqueue(read: Request): void {
    if (!read.isAtomic()) return;
    this.#ids.close(read);
    (read as Request).atomic = undefined;
  }

  #idFields(request: AtomicRequest, connection: ClientConnection, nowMs: number): Body | undefined {
    const { wave, atomic } = request;
    const id = this.#getsId(request) ? this.#ids.attempt(request, connection, nowMs) : undefined;
    if (id === undefined) this.#ids.close(request);
    if (!request.isRead) wave?.pipeline?.onWriteSent(request);
    const previous = wave?.pipeline?.onAtomicSent(atomic.requestId?.sequence, wave.kind === 'increment');
    const fields = id && Object.assign(id, roundField(request, previous));
    const mayRedirect = atomic.requestId !== undefined && this.#pool.routesByDistance(request);
    return mayRedirect ? { ...fields, redirect: true } : fields;
  }

  /** Without retries, an id serves only to keep the operation in order with others. */
  #getsId({ atomic, isLongWrite, wave }: Request): boolean {
    if (atomic === undefined || isLongWrite || atomic.refusals >= REFUSALS_MAX) return false;
    return this.#settings.retries > 0 || (wave?.kind === 'atomic' && wave.size > 1);
  }
}

/** Whether a later request of its pipeline has taken effect, so that this one must fail. */
export function isOvertaken(request: Request): boolean {
  const { wave } = request;
  // A long write has only learned that it must run as a transaction, so it would fail every time.
  return wave?.pipeline?.isOvertaken(request) === true && wave.kind !== 'increment' && !request.isLongWrite;
}

/** Whether a request that did not run must wait for the next round, instead of being sent again at once. */
export function needsNextRound(request: Request): boolean {
  const { wave } = request;
  if (wave?.pipeline === undefined) return false;
  return wave.size > 1 || wave.kind === 'script' || wave.pipeline.isOvertaken(request);
}

function roundField({ wave, position }: Request, previous = 0): Body | undefined {
  return wave?.pipeline && { round: [wave.pipeline.round, position, previous] };
}
