/** The context passed to a route handler: the request, its parsed parameters and key, and the node that serves it. */

import { latin1 } from '../../base/bytes.ts';
import { parseDatabase, storedKey } from '../../base/databases.ts';
import { definite, type KvError, stoppingError } from '../../base/errors.ts';
import { requireKey } from '../../base/limits.ts';
import { FROM_HTTP, type RequestKind } from '../../base/origin.ts';
import type { ListingSession } from '../../features/listing/listing-session.ts';
import type { RequestTrace } from '../../features/load/request-trace.ts';
import type { HttpRequest } from '../../ports/http.ts';
import type { WorkBudget } from '../../scheduling/work-budget.ts';
import type { ClientLabel } from '../../service/access/client-label.ts';
import { labelOf } from '../../service/access/client-label.ts';
import type { Caller } from '../../service/access/principal.ts';
import type { Administration } from '../../service/cluster/admin.ts';
import type { Monitor } from '../../service/cluster/monitor.ts';
import type { FaultBoundary } from '../../service/fault-boundary.ts';
import type { Service } from '../../service/service.ts';
import type { ServiceSession } from '../../service/session.ts';
import type { GatewayHost } from '../host.ts';
import type { RedisHost } from '../redis/host.ts';
import { waitForTurn } from './admission.ts';
import type { ConsoleAssets } from './console-assets.ts';
import { unescapeBytes } from './escapes.ts';
import { DB, KEY_BASE64, type Parameter, TIMEOUT } from './parameter.ts';
import { RequestMemory } from './request-memory.ts';

/** Maximum bytes of an invalid value quoted in an error. */
const SHOWN_MAX = 64;

/** The routes under `/redis` run commands of the Redis gateway. */
export interface HttpHost extends GatewayHost {
  readonly redis: RedisHost;
  /** `/metrics` needs no login. */
  readonly hasPublicMetrics: boolean;
}

/** The node's state as seen by routes. Available from before startup until after shutdown. */
export interface HttpNode {
  /** Undefined until the node has opened its storage. */
  readonly host: HttpHost | undefined;
  readonly isStopping: boolean;
  readonly consoleAssets: ConsoleAssets;
  /** The number of open event streams. */
  listeners: number;
  /** Response counts by status code. */
  readonly responses: ReadonlyMap<number, number>;
}

/** The arguments in a request's URL, still percent-encoded, and the parameters that its route takes. */
export interface RouteArguments {
  readonly parameters: readonly Parameter<unknown>[];
  readonly captures: readonly string[];
  readonly query: ReadonlyMap<string, string>;
}

export function startingError(): KvError {
  return definite('BUSY', 'this node is starting; retry, or try another node');
}

export class HttpContext {
  readonly request: HttpRequest;
  readonly node: HttpNode;
  readonly caller: Caller;
  readonly faults: FaultBoundary;
  /** The path parameters, still percent-encoded. */
  readonly captures: readonly string[];
  readonly trace: RequestTrace;
  readonly origin = FROM_HTTP;
  /** Reports treat every request as a new connection. */
  readonly openedMs = Number.POSITIVE_INFINITY;
  #memory: RequestMemory | undefined;
  #service: Service | undefined;
  #waitedMs = 0;
  readonly #query: ReadonlyMap<string, string>;

  /** @throws KvError `BAD_REQUEST` for an unknown query parameter, so that a typo is not silently ignored. */
  constructor(
    request: HttpRequest,
    { parameters, captures, query }: RouteArguments,
    node: HttpNode,
    caller: Caller,
    faults: FaultBoundary,
    trace: RequestTrace,
  ) {
    this.trace = trace;
    this.faults = faults;
    this.request = request;
    this.caller = caller;
    this.node = node;
    this.captures = captures;
    this.#query = query;
    for (const name of query.keys()) {
      if (parameters.some((known) => known.in === 'query' && known.name === name)) continue;
      const known = parameters.filter((each) => each.in === 'query').map((each) => each.name);
      const allowed =
        known.length === 0 ? 'this route takes none' : `valid parameters are ${known.join(', ')}`;
      throw definite('BAD_REQUEST', `unknown parameter ${JSON.stringify(name)}; ${allowed}`);
    }
  }

  /** @throws KvError `BUSY` while the node is starting or stopping. */
  get host(): HttpHost {
    const { host, isStopping } = this.node;
    if (isStopping) throw stoppingError();
    if (host === undefined) throw startingError();
    return host;
  }

  /** @throws KvError `BUSY` while the node is starting. */
  get memory(): RequestMemory {
    this.#memory ??= new RequestMemory(this.#budgets.memory, this.request);
    return this.#memory;
  }

  /** @throws KvError `BUSY` while the node is starting. */
  get work(): WorkBudget {
    return this.#budgets.work;
  }

  /** Unlike {@link host}, they stay available to a response that is still being sent at a shutdown. */
  get #budgets(): Service {
    this.#service ??= (this.node.host ?? this.host).service;
    return this.#service;
  }

  /** Undefined if a request on keys may start at once. Otherwise it must await the result. */
  admit(kind: RequestKind): Promise<void> | undefined {
    const { host } = this.node;
    if (host === undefined || kind === 'other' || host.service.admission.admits(kind, 0)) return undefined;
    return waitForTurn(host, this.request, { kind, weight: 0, timeoutMs: this.param(TIMEOUT) }).then(
      (waitedMs) => {
        this.#waitedMs = waitedMs;
      },
    );
  }

  /**
   * Like {@link admit}, for a write whose keys are known. The wait is taken from the timeout of `store`.
   * @param keys those to which it may add data.
   */
  pace(store: ServiceSession, keys: readonly Uint8Array[]): Promise<void> | undefined {
    const { admission } = this.#budgets;
    const { cache } = admission;
    if (!cache.isPaced) return undefined;
    const stored = keys.map((key) => storedKey(store.database, key));
    const weight = cache.weigh(stored, Number(this.header('content-length')) || 0);
    if (weight === 0) return undefined;
    if (admission.admits('set', weight)) return void admission.onStarted(weight);
    const turn = { kind: 'set', weight, timeoutMs: store.timeoutMs } as const;
    return waitForTurn(this.host, this.request, turn).then((waitedMs) => {
      admission.onStarted(weight);
      if (store.timeoutMs > 0) store.timeoutMs -= waitedMs;
    });
  }

  /** @param name in lower case. */
  header(name: string): string | undefined {
    const value = this.request.headers[name];
    return typeof value === 'string' || value === undefined ? value : value.join(', ');
  }

  /** The value of a parameter, or its default. @throws KvError `BAD_REQUEST` if it is invalid. */
  param<T>(parameter: Parameter<T>): T {
    const bytes = this.#rawValue(parameter);
    if (bytes === undefined) return parameter.fallback;
    const value = parameter.parse(bytes);
    if (value !== undefined) return value;
    const given = JSON.stringify(latin1(bytes.subarray(0, SHOWN_MAX)));
    throw definite('BAD_REQUEST', `${parameter.name} is ${given}, but must be ${parameter.allowed}`);
  }

  /** The value of a required parameter. @throws KvError `BAD_REQUEST` if it is missing or invalid. */
  requiredParam<T>(parameter: Parameter<T | undefined>): T {
    const value = this.param(parameter);
    if (value !== undefined) return value;
    throw definite('BAD_REQUEST', `${parameter.name} is missing; add ?${parameter.name}=…`);
  }

  /**
   * R or W for this request; 0 for the cluster's default.
   * @throws KvError `BAD_REQUEST` if it exceeds the replication factor, since no retry could succeed.
   */
  quorum(parameter: Parameter<number>): number {
    const quorum = this.param(parameter);
    const replicas = this.host.service.replicasBelow(quorum);
    if (replicas === undefined) return quorum;
    const message = `${parameter.name} is ${quorum}, but keys have ${replicas} replicas in this cluster`;
    throw definite('BAD_REQUEST', message);
  }

  /** The decoded bytes of one path parameter. */
  pathParam(place: number): Uint8Array {
    return unescapeBytes(this.captures[place] ?? '', false);
  }

  #rawValue({ name, in: place }: Parameter<unknown>): Uint8Array | undefined {
    if (place === 'query') {
      const text = this.#query.get(name);
      return text === undefined ? undefined : unescapeBytes(text, true);
    }
    const text = this.header(name.toLowerCase());
    return text === undefined ? undefined : Buffer.from(text, 'latin1');
  }

  /** The key from the path, or else from `?keyBase64=`. @throws KvError `BAD_REQUEST` or `TOO_LARGE`. */
  key(): Uint8Array {
    const pathParam = this.pathParam(0);
    const inQuery = this.param(KEY_BASE64);
    if (pathParam.length > 0 && inQuery !== undefined)
      throw definite('BAD_REQUEST', 'specify the key in the path or in keyBase64, not both');
    const key = requireKey(inQuery ?? pathParam);
    this.traceKey(key);
    return key;
  }

  /** Names the key of a request on one key, for reports. */
  traceKey(key: Uint8Array): void {
    this.trace.setKey(parseDatabase(this.#query.get(DB.name) ?? '') ?? 0, key);
  }

  label(): ClientLabel {
    return labelOf(this.caller, this.header('user-agent') ?? '');
  }

  /** Access to the store for this request's caller, with these quorums and the request's database and timeout. */
  store(r = 0, w = 0): ServiceSession {
    const store = this.session();
    store.database = this.param(DB);
    store.r = r;
    store.w = w;
    const timeoutMs = this.param(TIMEOUT);
    store.timeoutMs = timeoutMs === 0 ? 0 : timeoutMs - this.#waitedMs;
    if (store.timeoutMs !== 0) store.terms = store.terms.with({ timeout: 'chosen' });
    return store;
  }

  listing(store = this.store()): ListingSession {
    return this.host.listing.of(store);
  }

  /** Access to the store for a route that takes no quorum or timeout. */
  session(): ServiceSession {
    const session = this.host.service.open(this.caller, this.faults);
    session.terms = session.terms.with({ account: this.memory.account, timeout: 'none' });
    session.clientName = this.header('user-agent') ?? '';
    return session;
  }

  monitor(): Monitor {
    return this.session().monitor();
  }

  admin(): Administration {
    return this.session().admin();
  }
}
