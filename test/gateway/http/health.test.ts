import t from 'tap';
import { HttpGateway } from '../../../src/gateway/http/gateway.ts';
import { TestHttpClient } from '../../support/http-client.ts';
import { answerOf, HttpRig } from './rig.ts';

t.test('readiness does not depend on peers', async (t) => {
  const rig = await HttpRig.formed();
  const ready = await rig.ask('GET /readyz');
  t.strictSame([ready.status, ready.text], [200, 'ok\n']);
  rig.cluster.crash('b');
  rig.cluster.crash('c');
  await rig.cluster.run(10_000);
  const alone = await rig.ask('GET /readyz?verbose');
  t.strictSame([alone.status, alone.text], [200, 'process: ok\nmember: ok\nstorage: ok\nclock: ok\nok\n']);
});

t.test('readiness with `quorum` fails only while the node is cut off', async (t) => {
  const rig = await HttpRig.formed();
  const probe = async () => {
    await rig.cluster.run(10_000);
    return rig.ask('GET /readyz?quorum');
  };
  rig.cluster.crash('b');
  t.equal((await probe()).status, 200);
  rig.cluster.crash('c');
  t.matchStrict(await probe(), { status: 503, text: /^quorum: / });
  await rig.cluster.until(rig.cluster.start('c'));
  t.equal((await probe()).status, 200);
});

t.test('a stopping node fails readiness first, and refuses new requests', async (t) => {
  const rig = await HttpRig.formed();
  rig.gateway('a').isStopping = true;
  const ready = await rig.ask('GET /readyz');
  t.strictSame([ready.status, ready.text], [503, 'process: the node is stopping\n']);
  t.equal((await rig.ask('GET /livez')).status, 200, 'it is alive, and must not be killed for it');
  const refused = await rig.ask('PUT /v1/kv/k', { body: 'x' });
  t.matchStrict(refused.json(), { status: 503, code: 'BUSY', definite: true, detail: /stopping/ });
  t.matchStrict(refused.headers, { Connection: 'close' }, 'the next request goes elsewhere');
});

t.test('before the node has opened its storage, it is alive and not ready', async (t) => {
  const nothing = (): void => {};
  const log = {
    level: 'info',
    debug: nothing,
    info: nothing,
    warn: nothing,
    audit: nothing,
    error: nothing,
  } as const;
  const gateway = new HttpGateway({ host: () => undefined, addresses: [], log });
  t.equal((await answerOf(gateway, 'GET /livez')).status, 200);
  const ready = await answerOf(gateway, 'GET /readyz');
  t.strictSame([ready.status, ready.text], [503, 'process: the node is starting\n']);
  t.matchStrict((await answerOf(gateway, 'GET /v1/kv/k')).json(), { status: 503, detail: /starting/ });
});

t.test('a request that arrives during the start is told to retry, not to log in', async (t) => {
  const { host } = (await HttpRig.formed({ nodes: ['a'] })).gateway('a');
  let hasStarted = false;
  const gateway = new HttpGateway({
    host: () => (hasStarted ? host : undefined),
    addresses: [],
    log: host!.log,
  });
  const { status } = await gateway.onRequest({
    method: 'PUT',
    target: '/put',
    headers: { host: '127.0.0.1:8400' },
    remote: 'client:1',
    client: new TestHttpClient(),
    readBody: async () => {
      hasStarted = true;
      return Buffer.from('{"key":"a","value":"b"}');
    },
  });
  t.equal(status, 503);
});

t.test('a node that joins, or has no storage, is not ready', async (t) => {
  const rig = await HttpRig.formed();
  const { cluster } = rig;
  cluster.add('d', { join: ['nowhere:7400'] });
  void cluster.start('d').catch(() => undefined);
  await cluster.run(1000);
  const joining = await rig.askNode('d', 'GET /readyz');
  t.matchStrict([joining.status, joining.text], [503, /^member: the node is still joining/]);
  cluster.disk('a').failure = 'no space left';
  await rig.ask('PUT /v1/kv/k?timeout=100ms', { body: 'x' });
  await cluster.eventually(async () => (await rig.ask('GET /readyz')).status === 503);
  t.matchStrict((await rig.ask('GET /readyz')).text, /^storage: storage has failed/);
});
