import t from 'tap';
import { prefers } from '../../../src/gateway/http/negotiation.ts';
import type { Method, Route } from '../../../src/gateway/http/route.ts';
import { Router } from '../../../src/gateway/http/router.ts';
import { fc } from '../../support/fast-check.ts';
import { answerOf, HttpRig } from './rig.ts';

const route = (line: string): Route => {
  const [method, path] = line.split(' ') as [Method, string];
  return { method, path, summary: line, parameters: [], responses: {}, run: () => ({}) as never };
};
const router = new Router(
  [
    'GET /k/{key}',
    'PUT /k/{key}',
    'POST /k/{key}/incr',
    'POST /k/batch',
    'POST /set/{key}/{value}',
    'GET /k',
  ].map(route),
);

t.test('paths are not normalized, and the most specific route wins', async (t) => {
  const cases: [method: string, path: string, summary: string, captures: string[]][] = [
    ['GET', '/k', 'GET /k', []],
    ['HEAD', '/k/a', 'GET /k/{key}', ['a']],
    ['GET', '/k/', 'GET /k/{key}', ['']],
    ['PUT', '/k/a/b%2fc', 'PUT /k/{key}', ['a/b%2fc']],
    ['GET', '/k/a/incr', 'GET /k/{key}', ['a/incr']],
    ['POST', '/k/a/b/incr', 'POST /k/{key}/incr', ['a/b']],
    ['POST', '/k//incr', 'POST /k/{key}/incr', ['']],
    ['POST', '/k/batch', 'POST /k/batch', []],
    ['GET', '/k/batch', 'GET /k/{key}', ['batch']],
    ['POST', '/set/a/b/c', 'POST /set/{key}/{value}', ['a', 'b/c']],
  ];
  for (const [method, path, summary, captures] of cases) {
    const match = router.find(method, path);
    t.strictSame([match.route.summary, match.captures], [summary, captures], `${method} ${path}`);
  }
});

t.test('an unknown route is distinguished from an unknown method', async (t) => {
  const cases: [method: string, path: string, status: number, allow: string | undefined][] = [
    ['GET', '/', 404, undefined],
    ['GET', '/K', 404, undefined],
    ['POST', '/set/a', 404, undefined],
    ['GET', '/set/a/b', 405, 'POST'],
    ['DELETE', '/k/a/incr', 405, 'POST, GET, HEAD, PUT'],
    ['OPTIONS', '/k', 405, 'GET, HEAD'],
  ];
  for (const [method, path, status, allow] of cases) {
    const headers = { Allow: allow };
    t.throws(() => router.find(method, path), { name: 'HttpError', status, headers }, `${method} ${path}`);
  }
});

t.test('JSON is chosen only if Accept prefers it to bytes', async (t) => {
  const cases: [accept: string | undefined, isJson: boolean][] = [
    [undefined, false],
    ['*/*', false],
    ['application/json', true],
    ['Application/JSON; charset=utf-8', true],
    ['application/json, text/plain, */*', false],
    ['application/json, */*;q=0.5', true],
    ['application/json;q=0.1, application/*;q=0.5', false],
    ['application/json;q=0', false],
  ];
  for (const [accept, isJson] of cases) {
    t.equal(prefers('application/json', 'application/octet-stream', accept), isJson, accept ?? 'none');
  }
});

t.test('random bytes in a target are refused or answered, never a defect', async (t) => {
  const rig = await HttpRig.formed({ nodes: ['a'] });
  const pieces = [
    '/v1/kv/',
    '/v1/kv',
    '/readyz',
    '%',
    '%00',
    '%ff',
    '?',
    '&',
    '=',
    '+',
    'r=1',
    'ttl=',
    '//',
    '..',
  ];
  const target = fc
    .array(fc.oneof(fc.constantFrom(...pieces), fc.string({ maxLength: 3 })), { maxLength: 8 })
    .map((parts) => parts.join(''));
  const method = fc.constantFrom('GET', 'HEAD', 'PUT', 'DELETE', 'POST', 'BREW');
  const allowed = new Set([200, 204, 400, 404, 405, 501]);
  await fc.assert(
    fc.property(method, target, async (method, target) => {
      const answer = await rig.cluster.until(answerOf(rig.gateway('a'), `${method} ${target}`));
      if (!allowed.has(answer.status)) throw new Error(`${answer.status} ${answer.text}`);
    }),
    { numRuns: 500 },
  );
  t.strictSame(rig.defects, []);
});
