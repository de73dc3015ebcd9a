/** The web console's static files. They need no login and no running node, because they hold no data. */
import type { HttpResponse } from '../../../ports/http.ts';
import { ASSET_TYPES, PAGE } from '../console-assets.ts';
import type { HttpContext } from '../context.ts';
import { parseEtagList } from '../etag.ts';
import { acceptsGzip } from '../negotiation.ts';
import { HttpError } from '../problem.ts';
import { NO_BODY } from '../responses.ts';
import type { Route } from '../route.ts';

const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  // Makes every assignment of text to `innerHTML` and its relatives fail.
  "require-trusted-types-for 'script'",
].join('; ');

const FILES = [...ASSET_TYPES.keys()].filter((name) => name !== PAGE);
const NOT_MODIFIED = 'The file has not changed, according to If-None-Match.';

export const CONSOLE_ROUTES: readonly Route[] = [
  {
    method: 'GET',
    path: '/',
    summary: 'Returns the page of the web console.',
    parameters: [],
    responses: { 200: 'The page.', 304: NOT_MODIFIED, 404: 'This installation has no console.' },
    produces: [ASSET_TYPES.get(PAGE)!],
    login: 'never',
    run: (context) => serveAsset(context, PAGE),
  },
  {
    method: 'GET',
    path: '/console/{file}',
    summary: 'Returns a static file of the web console.',
    parameters: [],
    responses: { 200: 'The file.', 304: NOT_MODIFIED, 404: 'There is no such file.' },
    produces: FILES.map((name) => ASSET_TYPES.get(name)!),
    login: 'never',
    run: (context) => {
      const [name = ''] = context.captures;
      if (FILES.includes(name)) return serveAsset(context, name);
      throw new HttpError(404, 'UNKNOWN_ROUTE', 'the console has no such file; its page is at /');
    },
  },
];

async function serveAsset(context: HttpContext, name: string): Promise<HttpResponse> {
  const asset = await context.node.consoleAssets.get(name);
  if (asset === undefined) {
    const message = "the console's files are missing from this installation; reinstall or rebuild Quoral";
    throw new HttpError(404, 'UNKNOWN_ROUTE', message);
  }
  const headers = {
    'Content-Type': `${ASSET_TYPES.get(name)}; charset=utf-8`,
    // File names stay the same across releases, so a browser must revalidate.
    'Cache-Control': 'no-cache',
    ETag: asset.etag,
    Vary: 'Accept-Encoding',
    'Content-Security-Policy': POLICY,
    'Referrer-Policy': 'no-referrer',
  };
  const cached = parseEtagList(context.header('if-none-match') ?? '') ?? [];
  if (cached === '*' || cached.some((etag) => asset.etag === etag || asset.etag === `W/${etag}`))
    return { status: 304, headers, body: NO_BODY };
  if (!acceptsGzip(context.header('accept-encoding'))) return { status: 200, headers, body: asset.plain };
  return { status: 200, headers: { ...headers, 'Content-Encoding': 'gzip' }, body: asset.gzipped };
}
