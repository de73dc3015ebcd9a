/** `?redirect`: a client is sent to where its key is kept. */
import t from 'tap';
import { type Answered, HttpRig } from './rig.ts';

const NODES = ['a', 'b', 'c', 'd'];

/** Follows one redirect, as a client would. */
async function follow(
  rig: HttpRig,
  method: string,
  answer: Answered,
  body = '',
): Promise<[string, Answered]> {
  const [, name = '', target = ''] = /^http:\/\/(\w):8400(\/.*)$/.exec(answer.headers.Location ?? '') ?? [];
  return [name, await rig.askNode(name, `${method} ${target}`, { body })];
}

t.test('a redirect goes to the first live replica, and drops the redirect parameter', async (t) => {
  const rig = await HttpRig.formed({
    nodes: NODES,
    optionsOf: (name) => ({ httpAddress: `${name}:8400` }),
  });
  const { owners } = (await rig.ask('GET /v1/owners/k%2F1')).json() as { owners: { name: string }[] };
  t.matchStrict(owners[0], { http: `${owners[0]!.name}:8400` });
  const [first, second] = owners.map(({ name }) => name) as [string, string];
  const other = NODES.find((name) => name !== first)!;
  const stored = await rig.askNode(other, 'PUT /v1/kv/k%2F1?ttl=1h&redirect=307&w=3', { body: 'unused' });
  t.matchStrict(
    [stored.status, stored.headers.Location],
    [307, `http://${first}:8400/v1/kv/k%2F1?ttl=1h&w=3`],
  );
  t.equal((await rig.ask('GET /v1/kv/k%2F1')).status, 404, 'nothing was stored yet');
  const [name, there] = await follow(rig, 'PUT', stored, 'value');
  t.strictSame([name, there.status], [first, 204]);
  t.equal((await rig.askNode(first, 'GET /v1/kv/k%2F1?redirect=307')).text, 'value', 'it is here');
  const read = await rig.askNode(other, 'GET /get?key=k/1&redirect=308');
  t.equal(read.status, 308);
  t.equal((await follow(rig, 'GET', read))[1].text, 'value');
  t.equal((await rig.ask('GET /get?key=&redirect=307')).status, 400);
  t.matchStrict((await rig.ask('GET /v1/kv/k?redirect=302')).json(), {
    status: 400,
    detail: /must be 307 or 308/,
  });

  rig.cluster.crash(first);
  await rig.cluster.run(5000);
  const next = NODES.find((each) => each !== first && each !== second)!;
  const later = await rig.askNode(next, 'GET /v1/kv/k%2F1?redirect=307');
  t.equal(later.headers.Location, `http://${second}:8400/v1/kv/k%2F1`);
});

t.test('a node serves the request itself if the replica has no HTTP port', async (t) => {
  const rig = await HttpRig.formed();
  await rig.ask('PUT /v1/kv/k', { body: 'x' });
  for (const name of ['a', 'b', 'c'])
    t.equal((await rig.askNode(name, 'GET /v1/kv/k?redirect=307')).text, 'x');
});
