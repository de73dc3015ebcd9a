/**
 * Finds the route for a request. Paths are matched before percent-decoding, because an encoded slash is part of a key,
 * and keys are bytes rather than text.
 */
import { HttpError } from './problem.ts';
import { mayWrite, pathWithoutKey, type Route } from './route.ts';

export interface Match {
  readonly route: Route;
  /** The path parameters, still percent-encoded. */
  readonly captures: readonly string[];
}

/** A path split at its parameters: `/v1/kv/{key}` has the literals `/v1/kv/` and the empty string. */
interface Pattern {
  readonly literals: readonly string[];
  readonly routes: Route[];
}

const NONE: readonly string[] = [];

export class Router {
  readonly #plain = new Map<string, Route[]>();
  /** Most specific first. */
  readonly #patterns: readonly Pattern[];

  constructor(routes: readonly Route[]) {
    const patterns = new Map<string, Pattern>();
    const addPlain = (path: string, route: Route): void => {
      this.#plain.set(path, [...(this.#plain.get(path) ?? []), route]);
    };
    for (const route of routes) {
      const short = pathWithoutKey(route);
      if (short !== undefined) addPlain(short, route);
      for (const alias of route.aliases ?? []) addPlain(alias, route);
      const literals = route.path.split(/\{\w+\}/);
      if (literals.length === 1) {
        addPlain(route.path, route);
        continue;
      }
      const pattern = patterns.getOrInsertComputed(route.path, () => ({ literals, routes: [] }));
      pattern.routes.push(route);
    }
    this.#patterns = [...patterns.values()].sort((a, b) => lengthOf(b) - lengthOf(a));
  }

  /** @throws HttpError 404 for an unknown path, or 405 for an unsupported method. */
  find(method: string, path: string): Match {
    const others: Route[] = [];
    const routes = this.#plain.get(path) ?? [];
    const plain = routes.find((route) => serves(route, method));
    if (plain !== undefined) return { route: plain, captures: NONE };
    others.push(...routes);
    for (const pattern of this.#patterns) {
      const captures = capturesOf(pattern.literals, path);
      if (captures === undefined) continue;
      const route = pattern.routes.find((each) => serves(each, method));
      if (route !== undefined) return { route, captures };
      others.push(...pattern.routes);
    }
    throw others.length === 0 ? unknownRoute(path) : unknownMethod(method, path, others);
  }
}

/** Link checkers and monitors send HEAD because it is safe, so it never reaches a route that writes. */
function serves(route: Route, method: string): boolean {
  return method === 'HEAD' ? !mayWrite(route) : route.method === method;
}

function lengthOf({ literals }: Pattern): number {
  return literals.join('').length;
}

function capturesOf(literals: readonly string[], path: string): readonly string[] | undefined {
  const last = literals.length - 1;
  if (!path.startsWith(literals[0]!)) return undefined;
  const captures: string[] = [];
  let at = literals[0]!.length;
  for (let i = 1; i < last; i++) {
    const next = path.indexOf(literals[i]!, at);
    if (next < 0) return undefined;
    captures.push(path.slice(at, next));
    at = next + literals[i]!.length;
  }
  const end = path.length - literals[last]!.length;
  if (end < at || !path.endsWith(literals[last]!)) return undefined;
  captures.push(path.slice(at, end));
  return captures;
}

function unknownRoute(path: string): HttpError {
  return new HttpError(404, 'UNKNOWN_ROUTE', `no route matches ${shown(path)}; keys are at /v1/kv/KEY`);
}

function unknownMethod(method: string, path: string, routes: readonly Route[]): HttpError {
  const methods = new Set(
    routes.flatMap((route) => (serves(route, 'HEAD') ? [route.method, 'HEAD'] : route.method)),
  );
  const allow = [...methods].join(', ');
  const message = `${shown(path)} supports ${allow}, not ${method}`;
  return new HttpError(405, 'UNKNOWN_METHOD', message, { Allow: allow });
}

const SHOWN_MAX = 64;

function shown(path: string): string {
  return path.length > SHOWN_MAX ? `${path.slice(0, SHOWN_MAX)}…` : path;
}
