/** Requests to the HTTP API of the node that served the page. Paths are relative, so the console works under a proxy's path. */
import { Store } from '../store.ts';
import { type ApiError, responseError, unreachableError } from './api-error.ts';

export interface RequestOptions {
  readonly method?: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** Undefined parameters are left out. */
  readonly query?: Readonly<Record<string, string | number | undefined>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
  /** A body to send as JSON. */
  readonly json?: unknown;
  readonly signal?: AbortSignal;
}

/** The Authorization header of every request. */
export const authorization = new Store<string | undefined>(undefined);

/** The last error that casts doubt on the login or on the node. The session then checks both. */
export const lastFailure = new Store<ApiError | undefined>(undefined);

/**
 * Resolves when the headers of a successful response have arrived.
 * @param path such as `v1/cluster`.
 * @throws ApiError, or the signal's reason.
 */
export async function request(path: string, options: RequestOptions = {}): Promise<Response> {
  const { method = 'GET', query = {}, json, signal = null } = options;
  const headers = {
    // Makes the node leave out the Basic challenge, at which the browser would open its own login dialog.
    'X-Requested-With': 'fetch',
    ...(authorization.value === undefined ? {} : { Authorization: authorization.value }),
    ...(json === undefined ? {} : { 'Content-Type': 'application/json' }),
    ...options.headers,
  };
  const body = (json === undefined ? (options.body ?? null) : JSON.stringify(json)) as BodyInit | null;
  // `no-store` keeps stored values out of the browser's disk cache.
  const sending = fetch(urlOf(path, query), { method, headers, body, signal, cache: 'no-store' });
  const response = await orUnreachable(sending, options);
  if (response.ok) return response;
  throw reported(responseError(response.status, await orUnreachable(response.text(), options)));
}

/** Like {@link request}, for a JSON response. */
export async function requestJson<T>(path: string, options: RequestOptions = {}): Promise<T> {
  return orUnreachable((await request(path, options)).json(), options);
}

/** Like {@link requestJson}, but gives up on a response above `bytesMax`, and then resolves with undefined. */
export async function requestJsonUpTo<T>(
  bytesMax: number,
  path: string,
  options: RequestOptions,
): Promise<T | undefined> {
  const reader = (await request(path, options)).body!.getReader();
  const chunks: Uint8Array<ArrayBuffer>[] = [];
  for (let bytes = 0; bytes <= bytesMax;) {
    const { value } = await orUnreachable(reader.read(), options);
    if (value === undefined) return orUnreachable(new Response(new Blob(chunks)).json(), options);
    chunks.push(value);
    bytes += value.length;
  }
  await orUnreachable(reader.cancel(), options);
  return undefined;
}

function urlOf(path: string, query: NonNullable<RequestOptions['query']>): string {
  const pairs = Object.entries(query).flatMap(([name, value]) =>
    value === undefined ? [] : [[name, String(value)] as [string, string]],
  );
  const relative = path.replace(/^\/+/, '');
  if (pairs.length === 0) return relative;
  return `${relative}${relative.includes('?') ? '&' : '?'}${new URLSearchParams(pairs)}`;
}

async function orUnreachable<T>(step: Promise<T>, { signal }: RequestOptions): Promise<T> {
  try {
    return await step;
  } catch {
    signal?.throwIfAborted();
    throw reported(unreachableError());
  }
}

function reported(error: ApiError): ApiError {
  if (error.status === 401 || error.code === 'UNREACHABLE') lastFailure.set(error);
  return error;
}
