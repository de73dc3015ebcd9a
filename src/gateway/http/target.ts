/** Splits a request target into its path and query parameters. */
import { definite } from '../../base/errors.ts';
import { unescapeBytes } from './escapes.ts';

export interface Target {
  /** Still percent-encoded. */
  readonly path: string;
  /** Values by name, still percent-encoded. */
  readonly query: ReadonlyMap<string, string>;
}

const NO_QUERY: ReadonlyMap<string, string> = new Map();
/** A proxy may forward the target in absolute form. */
const ORIGIN = /^https?:\/\/[^/?]*/i;

/** @throws KvError `BAD_REQUEST` for a malformed or duplicate parameter name. */
export function parseTarget(target: string): Target {
  const local = target.startsWith('/') ? target : target.replace(ORIGIN, '');
  const mark = local.indexOf('?');
  if (mark < 0) return { path: local, query: NO_QUERY };
  return { path: local.slice(0, mark), query: parseQuery(local.slice(mark + 1)) };
}

function parseQuery(text: string): ReadonlyMap<string, string> {
  const query = new Map<string, string>();
  for (const part of text.split('&')) {
    if (part === '') continue;
    const equals = part.indexOf('=');
    const name = equals < 0 ? part : part.slice(0, equals);
    const plainName = Buffer.from(unescapeBytes(name, true)).toString('latin1');
    if (query.has(plainName))
      throw definite('BAD_REQUEST', `${JSON.stringify(plainName)} appears twice in the query`);
    query.set(plainName, equals < 0 ? '' : part.slice(equals + 1));
  }
  return query;
}
