/** What MONITOR shows of an HTTP request for data: its method, path and query. Headers and bodies never appear. */
import { parseDatabase } from '../../base/databases.ts';
import type { HttpContext } from './context.ts';
import { DB, TOKEN } from './parameter.ts';
import type { Route } from './route.ts';
import { parseTarget } from './target.ts';

/**
 * The routes for data are those that take a database. Those that also take a token run Redis commands, which appear as such. On any
 * other, the context has refused a token as an unknown parameter.
 */
export function feedRequest({ node, request }: HttpContext, { parameters }: Route): void {
  if (!parameters.includes(DB) || parameters.includes(TOKEN)) return;
  node.host?.notify.feed.add(request.remote, () => {
    const { path, query } = parseTarget(request.target);
    const words = ['HTTP', request.method, path, ...Array.from(query, (pair) => pair.join('='))];
    return { database: parseDatabase(query.get(DB.name) ?? '') ?? 0, words };
  });
}

/** Shows the key of one operation in the body of a batch or a transaction. */
export function feedStep(context: HttpContext, operation: string, key: Uint8Array): void {
  context.node.host?.notify.feed.add(context.request.remote, () => ({
    database: context.param(DB),
    words: [operation.toUpperCase(), key],
  }));
}
