/** The HTTP gateway: finds each request's route in `routes/all.ts`, runs it, and converts errors to responses. */

import { FROM_HTTP } from '../../base/origin.ts';
import { RequestTrace } from '../../features/load/request-trace.ts';
import type { ConsoleFiles } from '../../ports/console-files.ts';
import type { HttpHandler, HttpRequest, HttpResponse } from '../../ports/http.ts';
import type { Log } from '../../ports/log.ts';
import { ANONYMOUS, type Caller, OBSERVER } from '../../service/access/principal.ts';
import { logFault } from '../../service/fault-boundary.ts';
import { ConsoleAssets } from './console-assets.ts';
import { HttpContext, type HttpHost, type HttpNode, startingError } from './context.ts';
import { hostNameOf, rejectCrossSite } from './cross-site.ts';
import { reconnectResponse } from './event-stream.ts';
import { logIn } from './login.ts';
import { feedRequest } from './monitored.ts';
import { EVENTS_TYPE } from './negotiation.ts';
import { statusesOf } from './openapi.ts';
import { HttpError, isExpected, isFailure, problemOf, problemResponse } from './problem.ts';
import { RequestBoundary } from './request-boundary.ts';
import type { Route } from './route.ts';
import { Router } from './router.ts';
import { ROUTES } from './routes/all.ts';
import { parseTarget } from './target.ts';
import { rejectUnsupportedHeaders } from './unsupported-headers.ts';

export interface HttpGatewayOptions {
  /** Returns undefined until the node has opened its storage. */
  readonly host: () => HttpHost | undefined;
  /** While this returns a promise, all requests except probes wait for it. */
  readonly clientsReleased?: () => Promise<void> | undefined;
  /** The node's `host:port` addresses. Their host names are the allowed values of the Host header. */
  readonly addresses: readonly string[];
  readonly consoleFiles?: ConsoleFiles | undefined;
  readonly log: Log;
}

export class HttpGateway implements HttpHandler, HttpNode {
  /** Set at the very start of a shutdown, so that load balancers see `/readyz` fail as early as possible. */
  isStopping = false;
  listeners = 0;
  /** Starts at zero for each status, because Prometheus cannot see the increase that creates a series. */
  readonly responses = new Map(statusesOf(ROUTES).map((status) => [status, 0]));
  readonly consoleAssets: ConsoleAssets;
  readonly #options: HttpGatewayOptions;
  readonly #router = new Router(ROUTES);
  readonly #names: ReadonlySet<string>;

  constructor(options: HttpGatewayOptions) {
    this.#options = options;
    this.consoleAssets = new ConsoleAssets(options.consoleFiles);
    this.#names = new Set(options.addresses.map(hostNameOf));
  }

  get host(): HttpHost | undefined {
    return this.#options.host();
  }

  /** HTTP shares the main port's connection limit, so that both together leave file descriptors for storage. */
  onConnection(): (() => void) | undefined {
    const limit = this.host?.connectionLimit;
    if (limit === undefined) return () => {};
    if (limit.enter() === 'all') return () => limit.leave();
    limit.leave();
    limit.onRejected();
    return undefined;
  }

  async onRequest(request: HttpRequest): Promise<HttpResponse> {
    const response = await this.#respond(request);
    this.responses.set(response.status, (this.responses.get(response.status) ?? 0) + 1);
    // A response may hold a stored value. A browser must never take it for a page or a script of the console's origin.
    const headers: Record<string, string> = { ...response.headers, 'X-Content-Type-Options': 'nosniff' };
    // At a Basic challenge, a browser would open its own login dialog over the page that made the request.
    if (response.status === 401 && request.headers['x-requested-with'] !== undefined)
      headers['WWW-Authenticate'] = 'Bearer realm="Quoral"';
    // Otherwise the client's next request could be in flight when the connection closes, and its outcome would be
    // unknown.
    if (this.isStopping) headers.Connection = 'close';
    return { ...response, headers };
  }

  async #respond(request: HttpRequest): Promise<HttpResponse> {
    const faults = new RequestBoundary(this.#options.log, request.remote);
    let route: Route | undefined;
    try {
      const { path, query } = parseTarget(request.target);
      const match = this.#router.find(request.method, path);
      route = match.route;
      rejectCrossSite(request, match.route, this.#names);
      rejectUnsupportedHeaders(request, match.route);
      const released = this.#options.clientsReleased?.();
      if (released !== undefined && match.route.isProbe !== true) await released;
      const { host } = this;
      const caller = await this.#callerOf(request, match.route, query);
      const startMs = host?.clock.monotonicMs() ?? 0;
      const args = { parameters: match.route.parameters, captures: match.captures, query };
      const trace = new RequestTrace(`${route.method} ${route.path}`, route.kind ?? 'other');
      const context = new HttpContext(request, args, this, caller, faults, trace);
      let status = 500;
      if (host?.notify.feed.isActive) feedRequest(context, match.route);
      try {
        const turn = context.admit(route.kind ?? 'other');
        if (turn !== undefined) await turn;
        const response = await faults.wait(Promise.resolve(match.route.run(context)));
        status = response.status;
        const body = this.host === undefined ? response.body : context.memory.counted(response.body);
        return body instanceof Uint8Array ? response : { ...response, body: faults.guardBody(body) };
      } catch (error) {
        if (isExpected(error)) status = problemOf(error).status;
        throw error;
      } finally {
        host?.load.clients.record(trace, context, host.clock.monotonicMs() - startMs, isFailure(status));
      }
    } catch (error) {
      if (!isExpected(error)) faults.onFault(error);
      const retry =
        isExpected(error) && route?.produces?.includes(EVENTS_TYPE)
          ? reconnectResponse(request, error)
          : undefined;
      return retry ?? problemResponse(error, route?.hasOwnErrors === true);
    }
  }

  /** Every route needs a login, except the health probes, the console's files and, if the operator chose so, the metrics. */
  async #callerOf(request: HttpRequest, route: Route, query: ReadonlyMap<string, string>): Promise<Caller> {
    const { host } = this;
    const caller = { origin: FROM_HTTP, address: request.remote };
    if (route.login === 'never') return { ...caller, principal: ANONYMOUS };
    // The login cannot be checked yet, and the node may have started by the time the route has read its body.
    if (host === undefined) throw startingError();
    if (route.login === 'unless-public' && host.hasPublicMetrics) return { ...caller, principal: OBSERVER };
    return logIn(host.service, request, query);
  }

  onUnsendable({ remote }: HttpRequest, error: unknown): void {
    logFault(this.#options.log, remote, error);
  }

  onMalformed(status: number, reason: string): HttpResponse {
    this.responses.set(status, (this.responses.get(status) ?? 0) + 1);
    return problemResponse(new HttpError(status, 'BAD_REQUEST', reason));
  }
}
