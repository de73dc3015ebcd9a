/** HTTP on real nodes, asked by curl and by fetch. */
import t from 'tap';
import { runTool, testWith } from '../clients/tools.ts';
import { formHttpCluster } from './http-cluster.ts';
import { until } from './program.ts';

testWith(t, ['curl'], 'curl and fetch on any node, while one dies and one stops', async (t) => {
  /** What it prints, and the status behind that. */
  const curl = async (...words: string[]): Promise<string> =>
    (await runTool(t, 'curl', ['-sS', '--max-time', '20', '-w', ' %{http_code}', ...words])).stdout;
  const { cluster, urls } = await formHttpCluster(t);
  const [first, second, third] = urls as [string, string, string];
  t.equal(await curl('-X', 'PUT', '-d', 'hello', `${first}/v1/kv/greeting`), ' 204');
  t.equal(await curl(`${second}/v1/kv/greeting`), 'hello 200');
  const large = new Uint8Array(5_000_000).map((_, i) => i * 31 + (i >> 8));
  t.equal((await fetch(`${third}/v1/kv/large`, { method: 'PUT', body: large })).status, 204);
  const back = await fetch(`${first}/v1/kv/large`);
  t.ok(Buffer.from(await back.arrayBuffer()).equals(Buffer.from(large)));
  const small = Uint8Array.from({ length: 256 }, (_, i) => i);
  t.equal((await fetch(`${third}/v1/kv/small`, { method: 'PUT', body: small })).status, 204);
  t.strictSame(new Uint8Array(await (await fetch(`${first}/v1/kv/small`)).arrayBuffer()), small);
  t.equal(await curl('-X', 'DELETE', `${second}/v1/kv/greeting`), ' 204');
  t.matchStrict(await curl(`${first}/v1/kv/greeting`), /"KEY_ABSENT".* 404$/s);
  t.equal(await curl(`${first}/readyz`), 'ok\n 200');
  const { owners } = await (await cluster.client()).owners('greeting');
  t.strictSame(
    owners.map(({ http }) => `http://${http}`).sort(),
    urls.toSorted(),
    'owners have HTTP addresses',
  );
  const statuses: string[] = [];
  for (const url of urls) {
    const target = `${url}/v1/kv/moved?redirect=307`;
    statuses.push(await curl('-X', 'PUT', '-d', url, target));
    t.equal(await curl('-L', '-X', 'PUT', '-d', url, target), ' 204');
    t.equal(await curl('-L', target), `${url} 200`);
  }
  t.strictSame(statuses.sort(), [' 204', ' 307', ' 307'], 'one of them is the first replica');
  t.equal(await curl(`${first}/set?key=a&value=1`), 'ok\n 200');
  t.equal(await curl('-X', 'POST', `${second}/set/a/2`), 'ok\n 200');
  t.equal(await curl(`${third}/get?key=a`), '2 200');
  t.equal(await curl('-X', 'PUT', '-d', '{"key":"a","value":"3"}', `${first}/put`), 'ok\n 200');
  t.equal(await curl('-X', 'GET', '-d', '{"Key":"a"}', `${second}/GET`), '"3"\n 200');
  t.equal(await curl('-X', 'PUT', '-d', '{"Key":"a","Value":"4"}', `${third}/PUT`), 'ok\n 200');
  t.equal(await curl('-X', 'DELETE', `${first}/delete?key=a`), 'ok\n 200');
  t.matchStrict(await curl(`${second}/v1/kv?prefix=gr`), '{"end":true}\n 200');
  await cluster.kill('n3');
  t.equal(await curl('-X', 'PUT', '-d', 'without n3', `${first}/v1/kv/greeting`), ' 204');
  t.equal(await curl(`${second}/v1/kv/greeting`), 'without n3 200');
  t.equal(await curl(`${second}/readyz`), 'ok\n 200', 'a node is ready, whatever the others do');
  await cluster.node('n1').end('SIGTERM');
  t.strictSame(cluster.node('n1').program.exit, { code: 0, signal: null });
  await until('n2 says that it is alone', async () =>
    /503$/.test(await curl('-T', '/dev/null', `${second}/v1/kv/x`)),
  );
  t.equal(await curl(`${second}/livez`), 'ok\n 200');
});

t.test('after a kill under load, acknowledged writes exist and refused ones do not', async (t) => {
  const { cluster, urls } = await formHttpCluster(t);
  const acknowledged: string[] = [];
  const refused: string[] = [];
  const unknown: string[] = [];
  let isOver = false;
  const write = async (writer: number): Promise<void> => {
    for (let i = 0; !isOver; i++) {
      const key = `${writer}:${i}`;
      const url = `${urls[i % urls.length]}/v1/kv/${key}`;
      const answer = await fetch(url, { method: 'PUT', body: key }).catch(() => undefined);
      if (answer?.status === 204) acknowledged.push(key);
      else if (answer !== undefined && ((await answer.json()) as { definite: boolean }).definite)
        refused.push(key);
      else unknown.push(key);
    }
  };
  const writers = Array.from({ length: 8 }, (_, i) => write(i));
  const more = async (what: string): Promise<void> => {
    const enough = acknowledged.length + 300;
    await until(`300 writes ${what}`, () => acknowledged.length >= enough);
  };
  await more('before');
  await cluster.kill('n3');
  await more('without n3');
  await cluster.restart('n3');
  await more('with n3 again');
  isOver = true;
  await Promise.all(writers);
  t.ok(unknown.length > 0, 'requests to n3 got no response');
  const lines = [...acknowledged, ...refused].map((key) => JSON.stringify({ op: 'get', key }));
  const answer = await fetch(`${urls[0]}/v1/kv/batch`, { method: 'POST', body: lines.join('\n') });
  const found = (await answer.text())
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line));
  t.equal(found.length, lines.length);
  const lost = acknowledged.filter((key, i) => found[i].value !== key);
  const done = refused.filter((_, i) => found[acknowledged.length + i].status !== 404);
  t.strictSame([lost, done], [[], []]);
});
