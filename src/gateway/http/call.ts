/** One request on its route: its parameters, its key, and the node that it is for. */

import { definite, stopping } from '../../base/errors.js';
import { requireKey } from '../../base/limits.js';
import { FROM_HTTP } from '../../base/origin.js';
import type { HttpRequest } from '../../ports/http.js';
import { type Caller, DEFAULT_PRINCIPAL } from '../../service/access.js';
import type { Administration, Monitor } from '../../service/cluster.js';
import type { ServiceSession } from '../../service/session.js';
import type { GatewayHost } from '../host.js';
import type { RedisHost } from '../redis/host.js';
import { unescapeBytes } from './escapes.js';
import { asciiOf, KEY_BASE64, type Parameter, TIMEOUT } from './parameter.js';
import type { Match } from './router.js';

/** Of what is wrong, in errors. */
const SHOWN_MAX = 64;

/** The routes under `/redis` run commands of the Redis gateway. */
export interface HttpHost extends GatewayHost {
  readonly redis: RedisHost;
}

/** The node, as far as it has come. */
export interface HttpNode {
  /** Undefined until it has opened its storage. */
  readonly host: HttpHost | undefined;
  readonly isStopping: boolean;
  /** Clients that listen to events. */
  listeners: number;
  /** How many requests were answered with each status. */
  readonly answers: ReadonlyMap<number, number>;
  /** Room on the disk of its storage; undefined when that is not known. */
  diskFreeBytes(): Promise<number | undefined>;
}

export class HttpCall {
  readonly request: HttpRequest;
  readonly node: HttpNode;
  readonly caller: Caller = { principal: DEFAULT_PRINCIPAL, origin: FROM_HTTP };
  readonly #match: Match;
  readonly #query: ReadonlyMap<string, string>;

  /** @throws KvError `BAD_REQUEST` for a parameter that the route does not have: one that is mistyped must not be ignored. */
  constructor(request: HttpRequest, match: Match, query: ReadonlyMap<string, string>, node: HttpNode) {
    this.request = request;
    this.node = node;
    this.#match = match;
    this.#query = query;
    const { parameters } = match.route;
    for (const name of query.keys()) {
      if (parameters.some((known) => known.in === 'query' && known.name === name)) continue;
      const known = parameters.filter((each) => each.in === 'query').map((each) => each.name);
      const allowed = known.length === 0 ? 'there is none here' : `there are ${known.join(', ')}`;
      throw definite('BAD_REQUEST', `unknown parameter ${JSON.stringify(name)}: ${allowed}`);
    }
  }

  /** @throws KvError `BUSY` while the node starts or stops. */
  get host(): HttpHost {
    const { host, isStopping } = this.node;
    if (isStopping) throw stopping();
    if (host === undefined) throw definite('BUSY', 'this node is starting; ask another one, or try again');
    return host;
  }

  /** A header, by its name in lower case. */
  header(name: string): string | undefined {
    const value = this.request.headers[name];
    return typeof value === 'string' || value === undefined ? value : value.join(', ');
  }

  /** @throws KvError `BAD_REQUEST` for what it may not be. */
  take<T>(parameter: Parameter<T>): T {
    const bytes = this.#given(parameter);
    if (bytes === undefined) return parameter.fallback;
    const value = parameter.parse(bytes);
    if (value !== undefined) return value;
    const given = JSON.stringify(asciiOf(bytes.subarray(0, SHOWN_MAX)));
    throw definite('BAD_REQUEST', `${parameter.name} is ${given}, but must be ${parameter.allowed}`);
  }

  /** A parameter that must be there. @throws KvError `BAD_REQUEST`. */
  need<T>(parameter: Parameter<T | undefined>): T {
    const value = this.take(parameter);
    if (value !== undefined) return value;
    throw definite('BAD_REQUEST', `${parameter.name} is missing: give ?${parameter.name}=…`);
  }

  /**
   * R or W of this request; 0: as the cluster is set.
   * @throws KvError `BAD_REQUEST` for more than keys are to have replicas here: no later try could succeed.
   */
  quorum(parameter: Parameter<number>): number {
    const quorum = this.take(parameter);
    const replicas = this.host.service.replicasBelow(quorum);
    if (replicas === undefined) return quorum;
    const message = `${parameter.name} is ${quorum}, but keys have ${replicas} replicas in this cluster`;
    throw definite('BAD_REQUEST', message);
  }

  /** What stands for the names in the route's path, with its escapes. */
  get captures(): readonly string[] {
    return this.#match.captures;
  }

  /** The bytes that stand for one of the names in the route's path. */
  inPath(place: number): Uint8Array {
    return unescapeBytes(this.captures[place] ?? '', false);
  }

  #given({ name, in: place }: Parameter<unknown>): Uint8Array | undefined {
    if (place === 'query') {
      const text = this.#query.get(name);
      return text === undefined ? undefined : unescapeBytes(text, true);
    }
    const text = this.header(name.toLowerCase());
    return text === undefined ? undefined : Buffer.from(text, 'latin1');
  }

  /** The key in the path, or in `?keyBase64=` when there is none. @throws KvError `BAD_REQUEST`, `TOO_LARGE`. */
  key(): Uint8Array {
    const inPath = this.inPath(0);
    const inQuery = this.take(KEY_BASE64);
    if (inPath.length > 0 && inQuery !== undefined)
      throw definite('BAD_REQUEST', 'there is a key in the path, and another one in keyBase64');
    return requireKey(inQuery ?? inPath);
  }

  /** Access to the store for this request's caller, with these quorums and the request's timeout. */
  store(r = 0, w = 0): ServiceSession {
    const store = this.host.service.open(this.caller);
    store.r = r;
    store.w = w;
    store.budgetMs = this.take(TIMEOUT);
    return store;
  }

  monitor(): Monitor {
    return this.host.service.open(this.caller).monitor();
  }

  admin(): Administration {
    return this.host.service.open(this.caller).admin();
  }
}
