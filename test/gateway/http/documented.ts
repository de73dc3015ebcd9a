/** What the OpenAPI document says of an answer: a client that was made from it knows no others. */
import { openApi } from '../../../src/gateway/http/openapi.ts';
import { pathWithoutKey, type Route } from '../../../src/gateway/http/route.ts';
import { Router } from '../../../src/gateway/http/router.ts';
import { ROUTES } from '../../../src/gateway/http/routes/all.ts';
import { parseTarget } from '../../../src/gateway/http/target.ts';
import type { HttpResponse } from '../../../src/ports/http.ts';

interface Response {
  readonly $ref?: string;
  readonly content?: Readonly<Record<string, unknown>>;
}

export interface Operation {
  readonly operationId: string;
  readonly parameters: readonly { name: string; in: string; required: boolean }[];
  readonly responses: Readonly<Record<string, Response>>;
}

export interface Document {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly responses: Readonly<Record<string, Response>> };
}

const document = openApi(ROUTES, 'test') as unknown as Document;
const router = new Router(ROUTES);

/** The operations that a route is in a document: one, or two where a key may stand in the query instead of the path. */
export function operationsOf({ paths }: Document, route: Route): readonly Operation[] {
  const all = [route.path, pathWithoutKey(route)].filter((path) => path !== undefined);
  return all.map((path) => paths[path]![route.method.toLowerCase()]!);
}

/** @throws Error for an answer that the document does not have. */
export function requireDocumented(method: string, target: string, { status, headers }: HttpResponse): void {
  const route = routeOf(method, target);
  if (route === undefined) return;
  for (const { operationId, responses } of operationsOf(document, route)) {
    const listed = responses[status];
    const response = listed?.$ref === undefined ? listed : document.components.responses[nameIn(listed.$ref)];
    const type = headers['Content-Type']?.split(';')[0] ?? 'no type';
    if (response === undefined || (response.content !== undefined && !(type in response.content)))
      throw new Error(`${operationId} does not document ${status} with ${type}`);
  }
}

function nameIn(reference: string): string {
  return reference.slice(reference.lastIndexOf('/') + 1);
}

/** Undefined: nothing there, which no document can list. */
function routeOf(method: string, target: string): Route | undefined {
  try {
    return router.find(method, parseTarget(target).path).route;
  } catch {
    return undefined;
  }
}
