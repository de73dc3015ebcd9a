/** The short routes, as programs for simpler stores use them. */
import t from 'tap';
import { HttpRig } from './rig.ts';

t.test('the short routes read and write the same keys', async (t) => {
  const rig = await HttpRig.formed();
  const steps: [line: string, body: string, status: number, answer: string][] = [
    ['PUT /put', '{"key":"a","value":"1"}', 200, 'ok\n'],
    ['GET /get?key=a', '', 200, '1'],
    ['POST /set/a/2', '', 200, 'ok\n'],
    ['GET /get?key=a', '', 200, '2'],
    ['DELETE /delete?key=a', '', 200, 'ok\n'],
    ['GET /set?key=a+b&value=3%20%26', '', 200, 'ok\n'],
    ['GET /get?key=a%20b', '', 200, '3 &'],
    ['GET /get/key=a%20b', '', 200, '3 &'],
    ['POST /set?key=a+b&value=', '', 200, 'ok\n'],
    ['GET /v1/kv/a%20b', '', 200, ''],
    ['PUT /PUT', '{"Key":"a","Value":"é\\n"}', 200, 'ok\n'],
    ['GET /GET', '{"Key":"a"}', 200, '"é\\n"\n'],
    ['GET /healthz', '', 200, 'ok\n'],
  ];
  for (const [i, [line, body, status, text]] of steps.entries()) {
    const answer = await rig.askNode(rig.cluster.names[i % 3]!, line, { body });
    t.strictSame([answer.status, answer.text], [status, text], line);
  }
});

t.test('errors name the missing parameter or absent key', async (t) => {
  const rig = await HttpRig.formed({ nodes: ['a'] });
  await rig.ask('PUT /v1/kv/bytes', { body: Uint8Array.of(0xff) });
  const cases: [line: string, body: string, status: number, detail: RegExp][] = [
    ['GET /get', '', 400, /key is missing; add \?key=/],
    ['GET /get?key=', '', 400, /a key must be 1 to 8192 bytes/],
    ['GET /get?key=none', '', 404, /key not found/],
    ['GET /GET', '{"Key":"none"}', 404, /key not found/],
    ['GET /GET', '{"Key":"bytes"}', 406, /not valid UTF-8/],
    ['GET /GET', '', 400, /must be JSON such as {"Key":"text"}/],
    ['POST /set?key=a', '', 400, /value is missing/],
    ['PUT /put', '{"key":"a"}', 400, /must be JSON such as {"key":"text","value":"text"}/],
    ['PUT /put', '{"key":"a","value":1}', 400, /must be JSON/],
    ['PUT /put', '{"key":"a","value":"b","ttl":1}', 400, /must be JSON/],
  ];
  for (const [line, body, status, detail] of cases)
    t.matchStrict((await rig.ask(line, { body })).json(), { status, detail }, `${line} ${body}`);
  t.strictSame(rig.defects, []);
});

t.test('/AddServer sets the weight of a node that has joined', async (t) => {
  const rig = await HttpRig.formed({
    nodes: ['a', 'b', 'c', 'd'],
    optionsOf: (name) => ({ httpAddress: `${name}:8400` }),
  });
  const { cluster } = rig;
  const add = async (body: object) => {
    const { status, json } = await rig.ask('POST /AddServer', { body: JSON.stringify(body) });
    return { status, ...json() };
  };
  const weights = async () => {
    const { members } = (await rig.ask('GET /v1/cluster')).json() as { members: { weight: number }[] };
    return members.map(({ weight }) => weight);
  };
  await cluster.eventually(async () => (await rig.ask('GET /v1/status')).json().move === null);
  for (let i = 0; i < 50; i++) await rig.ask(`PUT /v1/kv/${i}`, { body: 'x' });
  t.matchStrict(await add({ url: 'http://d:8400/' }), { status: 202, name: 'd', moves: '/v1/cluster/moves' });
  t.matchStrict(await add({ url: 'd:7400', weight: 3 }), {
    status: 202,
    name: 'd',
    weight: 3,
    epoch: Number,
  });
  await cluster.eventually(async () => (await weights())[3] === 3);
  const purged = async () => {
    const texts = await Promise.all(['a', 'b', 'c'].map((name) => rig.askNode(name, 'GET /purge')));
    return texts.reduce((sum, { text }) => sum + Number(text), 0);
  };
  await cluster.eventually(async () => (await purged()) > 0);
  const refused: [body: object, status: number, detail: RegExp][] = [
    [
      { url: 'http://nowhere:8400' },
      409,
      /no member .* at nowhere:8400: start a node there with "kvd --join/,
    ],
    [{ url: 'nowhere' }, 400, /must be JSON such as/],
    [{ url: 'd:7400', wait: 1 }, 400, /must be JSON such as/],
    [{ url: 'd:7400', weight: -1 }, 400, /weight must be between 0 and/],
  ];
  for (const [body, status, detail] of refused) t.matchStrict(await add(body), { status, detail });
  t.strictSame(rig.defects, []);
});

t.test('/AddServer finds a member on this machine under any loopback name', async (t) => {
  // The requests go to `a`. The node `c` advertises the name of that machine, as it would with `--http 0.0.0.0:8402`.
  const addresses: Record<string, string> = {
    a: 'localhost:8400',
    b: '127.0.0.1:8401',
    c: 'a:8402',
    d: 'd:8403',
  };
  const rig = await HttpRig.formed({
    nodes: Object.keys(addresses),
    optionsOf: (name) => ({ httpAddress: addresses[name]! }),
  });
  const cases: [url: string, nameOrStatus: string | number][] = [
    ['http://127.0.0.1:8400', 'a'],
    ['http://localhost:8401', 'b'],
    ['http://[::1]:8401', 'b'],
    ['http://localhost:8402', 'c'],
    ['HTTP://D:8403', 'd'],
    ['http://localhost:8403', 409],
    ['http://d:8401', 409],
  ];
  for (const [url, expected] of cases) {
    const { name, status } = (await rig.ask('POST /AddServer', { body: JSON.stringify({ url }) })).json();
    t.equal(name ?? status, expected, url);
  }
});
