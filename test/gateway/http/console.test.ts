/** The console's static files, and what the page needs from the API. */
import { gunzipSync, gzipSync } from 'node:zlib';
import t from 'tap';
import { ASSET_TYPES, PAGE } from '../../../src/gateway/http/console-assets.ts';
import { HttpGateway } from '../../../src/gateway/http/gateway.ts';
import type { ConsoleFiles } from '../../../src/ports/console-files.ts';
import { AccessRig, READ_ONLY } from '../../service/access/rig.ts';
import { answerOf } from './rig.ts';

const COMPRESSED_BYTES_MAX = 150_000;

const access = await AccessRig.formed({ nodes: ['a'] });
const { http } = access;
await access.setUser('reader', `on >r ${READ_ONLY}`);
await access.setUser('app', 'on >a +get +set ~app:*');

/** Of a node that is still starting. */
function gatewayWith(readGzipped: ConsoleFiles['readGzipped']): HttpGateway {
  const nothing = (): void => {};
  const log = {
    level: 'info',
    debug: nothing,
    info: nothing,
    warn: nothing,
    audit: nothing,
    error: nothing,
  } as const;
  return new HttpGateway({ host: () => undefined, addresses: [], log, consoleFiles: { readGzipped } });
}

t.test('the whole console needs no login, is small, and has a strict policy', async (t) => {
  let bytes = 0;
  for (const [name, type] of ASSET_TYPES) {
    const path = name === PAGE ? '/' : `/console/${name}`;
    const { status, headers, body } = await http.ask(`GET ${path}`, {
      headers: { 'accept-encoding': 'gzip' },
    });
    t.equal(status, 200, path);
    t.matchStrict(headers, {
      'Content-Type': `${type}; charset=utf-8`,
      'Content-Security-Policy': /^default-src 'none';(?!.*(?:unsafe|\*|data:)).*frame-ancestors 'none'/,
      'X-Content-Type-Options': 'nosniff',
      'Referrer-Policy': 'no-referrer',
      'Cache-Control': 'no-cache',
      Vary: 'Accept-Encoding',
    });
    t.ok(gunzipSync(body).equals((await http.ask(`GET ${path}`)).body));
    bytes += body.length;
  }
  t.ok(bytes < COMPRESSED_BYTES_MAX, `${bytes} bytes`);
});

t.test('it compresses only for a client that accepts gzip', async (t) => {
  const cases = {
    'br, GZIP;q=0.5': 'gzip',
    '*': 'gzip',
    'gzip;q=0, *': undefined,
    br: undefined,
    '': undefined,
  };
  for (const [header, encoding] of Object.entries(cases)) {
    const { headers } = await http.ask('GET /', { headers: { 'accept-encoding': header } });
    t.equal(headers['Content-Encoding'], encoding, header);
  }
});

t.test('the ETag follows the content', async (t) => {
  const [old, same, other] = ['one', 'one', 'two'].map((text) => gatewayWith(async () => gzipSync(text)));
  const etag = (await answerOf(old!, 'GET /')).headers.ETag!;
  const status = async (gateway: HttpGateway, header: string) =>
    (await answerOf(gateway, 'GET /', { headers: { 'if-none-match': header } })).status;
  t.equal(await status(same!, etag), 304);
  t.equal(await status(same!, `"x", ${etag.slice(2)}`), 304);
  t.equal(await status(same!, 'malformed'), 200);
  t.equal(await status(other!, etag), 200);
});

t.test('a node reads each file once, at the first request, and no other file', async (t) => {
  const reads: string[] = [];
  const gateway = gatewayWith(async (name) => gzipSync(String(reads.push(name))));
  for (const name of ['', 'index.html', '../server.cjs', '..%2Fserver.cjs', 'app.js.gz', 'constructor'])
    t.equal((await answerOf(gateway, `GET /console/${name}`)).status, 404, name);
  t.strictSame(reads, []);
  await Promise.all(['/', '/', '/console/app.js'].map((path) => answerOf(gateway, `GET ${path}`)));
  await answerOf(gateway, 'GET /console/app.css');
  t.strictSame(reads, [...ASSET_TYPES.keys()]);
});

t.test('missing, unreadable or corrupt files fail one request only', async (t) => {
  let read: ConsoleFiles['readGzipped'] = async () => undefined;
  const gateway = gatewayWith((name) => read(name));
  t.matchStrict((await answerOf(gateway, 'GET /')).json(), { status: 404, detail: /missing.*reinstall/ });
  read = () => Promise.reject(new Error('EMFILE'));
  t.equal((await answerOf(gateway, 'GET /')).status, 500);
  read = async () => Buffer.from('not gzip');
  t.equal((await answerOf(gateway, 'GET /')).status, 500);
  read = async () => gzipSync('page');
  t.equal((await answerOf(gateway, 'GET /')).text, 'page');
});

t.test("a script's request gets no Basic challenge", async (t) => {
  const { status, headers } = await http.ask('GET /v1/whoami', { headers: { 'x-requested-with': 'fetch' } });
  t.strictSame([status, headers['WWW-Authenticate']], [401, 'Bearer realm="Quoral"']);
});

t.test('whoami reports what the rules allow', async (t) => {
  const whoami = async (token: string) =>
    (await http.ask('GET /v1/whoami', { headers: { authorization: `Bearer ${token}` } })).json();
  t.strictSame(await whoami('app:a'), {
    node: 'a',
    user: 'app',
    hasLogins: true,
    permissions: ['get', 'set'],
    allKeys: { read: false, write: false },
  });
  const { permissions, allKeys } = await whoami('reader:r');
  t.strictSame(allKeys, { read: true, write: false });
  t.strictSame(
    ['scan', 'quoral|status', 'hscan', 'set', 'quoral|repair', 'hset', 'eval'].map((name) =>
      (permissions as string[]).includes(name),
    ),
    [true, true, true, false, false, false, false],
  );
});
