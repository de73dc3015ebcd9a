import t from 'tap';
import { HttpRig } from './rig.ts';

t.test('cross-site requests can neither read nor write', async (t) => {
  const rig = await HttpRig.formed({ nodes: ['a'] });
  await rig.ask('PUT /v1/kv/k', { body: 'x' });
  const cases: [line: string, headers: Record<string, string>, status: number, why: string][] = [
    ['GET /v1/kv/k', { host: '127.0.0.1:8400' }, 200, 'an address'],
    ['GET /v1/kv/k', { host: '[::1]:8400' }, 200, 'an address of IPv6'],
    ['GET /v1/kv/k', { host: 'LOCALHOST' }, 200, 'a name that no other machine has'],
    ['GET /v1/kv/k', { host: 'known.example' }, 200, 'a configured name'],
    ['GET /v1/kv/k', { host: 'evil.example:8400' }, 421, 'a name that may have been made to point here'],
    ['GET /v1/kv/k', { host: '127.0.0.1.evil.example' }, 421, 'a name that looks like an address'],
    ['GET /livez', { host: 'evil.example' }, 200, 'probes use all kinds of names'],
    ['PUT /v1/kv/k', { 'sec-fetch-site': 'cross-site' }, 403, 'a write from another site'],
    ['PUT /v1/kv/k', { 'sec-fetch-site': 'same-site' }, 403, 'another port is another origin'],
    ['PUT /v1/kv/k', { 'sec-fetch-site': 'same-origin' }, 204, 'a page of this node'],
    ['PUT /v1/kv/k', { 'sec-fetch-site': 'none' }, 204, 'a person'],
    ['PUT /v1/kv/k', { origin: 'https://evil.example' }, 403, 'a browser that says only where it comes from'],
    ['PUT /v1/kv/k', { origin: 'null' }, 403, 'a page that hides where it comes from'],
    ['PUT /v1/kv/k', { origin: 'http://127.0.0.1:8400' }, 204, 'the same origin'],
    ['GET /v1/kv/k', { 'sec-fetch-site': 'cross-site' }, 200, 'a link changes nothing'],
    ['GET /set?key=k&value=x', { 'sec-fetch-site': 'cross-site' }, 403, 'this one does'],
    ['GET /set?key=k&value=x', { 'sec-fetch-site': 'none' }, 200, 'typed by a person'],
    [
      'GET /set?key=k&value=x',
      { 'user-agent': 'Mozilla/5.0' },
      403,
      'a browser that does not say where it is',
    ],
    ['GET /set?key=k&value=x', { 'user-agent': 'curl/8' }, 200, 'no browser'],
  ];
  for (const [line, headers, status, why] of cases) {
    const answer = await rig.ask(line, { headers, body: 'x' });
    t.equal(answer.status, status, `${line} ${JSON.stringify(headers)}: ${why}`);
    t.equal(answer.headers['Access-Control-Allow-Origin'], undefined);
  }
});
