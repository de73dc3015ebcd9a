/** The frames of pub/sub and scripts: what the library sends and resends, and how both sides treat malformed ones. */
import t from 'tap';
import type { KvClient, KvError } from '../../src/client/index.ts';
import type { Body } from '../../src/wire/body.ts';
import { EVAL, EVENT, MESSAGE, POST, SUBSCRIBE, typeName, WATCH } from '../../src/wire/message-type.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';
import { bodyOf, type Received, ScriptedCluster } from './scripted-cluster.ts';
import { listen } from './subscription-rig.ts';

const sha = 'a'.repeat(40);
const reply = Buffer.from(':1\r\n');

async function scripted(answer: (request: Received, index: number) => void) {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  const sent: Received[] = [];
  for (const node of cluster.nodes)
    node.script = (request) => {
      const isOurs = [EVAL, POST, SUBSCRIBE].includes(request.type);
      if (isOurs) answer(request, sent.push(request) - 1);
      return isOurs;
    };
  return { cluster, kv, sent };
}

t.test(
  'a script sends its source first, then its SHA, and the source again if that is missing',
  async (t) => {
    const { cluster, kv, sent } = await scripted((request, i) =>
      request.result(i === 2 ? { missing: true } : { reply, sha }),
    );
    const script = kv.script('return 1');
    for (let i = 0; i < 4; i++) t.equal(await cluster.run(script.run()), 1);
    t.strictSame(
      sent.map(bodyOf).map((body) => (body.source ? 'source' : body.sha)),
      ['source', sha, sha, 'source', sha],
    );
  },
);

const FAILURES: Record<string, (request: Received) => void> = {
  'a lost reply': ({ node }) => node.drop(),
  'an indeterminate error': (request) => request.error('QUORUM_TIMEOUT', false),
  'a malformed reply': (request) => request.result({ reply: 1, receivers: -1, missing: true }),
};
for (const [name, fail] of Object.entries(FAILURES))
  t.test(`after ${name}, only a read-only script is resent`, async (t) => {
    const calls: [(kv: KvClient) => Promise<unknown>, unknown[]][] = [
      [(kv) => kv.publish('c', 'm'), [false, 1]],
      [(kv) => kv.eval('return 1'), [false, 1]],
      [(kv) => kv.script('return 1', { readOnly: true }).run(), [1, 2]],
    ];
    for (const [call, expected] of calls) {
      const { cluster, kv, sent } = await scripted((request, i) =>
        i === 0 ? fail(request) : request.result({ reply, receivers: 1 }),
      );
      t.strictSame(
        [await cluster.run(call(kv).catch((error: KvError) => error.definite)), sent.length],
        expected,
      );
    }
  });

const FAULTS: Record<string, (request: Received) => void> = {
  'a short MESSAGE': (request) => request.raw(MESSAGE, Uint8Array.of(0)),
  'an unknown pattern': (request) => request.raw(MESSAGE, Uint8Array.of(0, 1)),
  'another type': (request) => request.raw(EVENT, Uint8Array.of(0, 0)),
  silence: ({ node }) => {
    node.isPaused = true;
  },
};
for (const [name, fault] of Object.entries(FAULTS))
  t.test(`after ${name}, a subscription moves and reports a gap`, async (t) => {
    const { cluster, kv, sent } = await scripted((request) => request.result({}));
    const { seen } = await cluster.run(listen(kv, 'c'));
    fault(sent[0]!);
    await cluster.pass(5000);
    t.not(sent[1]!.node, sent[0]!.node);
    t.strictSame(seen, ['reconnected']);
  });

t.test('a node refuses each malformed field, and keeps the connection', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const client = cluster.client('a');
  const call = async (type: number, body: unknown) =>
    brief(await cluster.until(client.call(type, body as Body)));
  const name = Buffer.from('c');
  const valid: [number, Body][] = [
    [POST, { channel: name, payload: name }],
    [SUBSCRIBE, { channels: [name], patterns: [name] }],
    [EVAL, { source: Buffer.from('return'), keys: [name], args: [], readOnly: true, db: 1, budget: 100 }],
    [EVAL, { sha, keys: [], args: [] }],
  ];
  for (const [type, body] of valid) {
    const broken = Object.keys(body).flatMap((field) =>
      [-1, 2 ** 40, 'text', {}, [1], [[name]]].map((value) => ({ ...body, [field]: value })),
    );
    const answers = new Set<string>();
    for (const each of [7, {}, ...broken]) answers.add(await call(type, each));
    t.strictSame([...answers, await call(type, body)], ['BAD_REQUEST!', 'result'], typeName(type));
  }
  const long = Buffer.alloc(9000);
  t.equal(await call(POST, { channel: long, payload: name }), 'TOO_LARGE!');
  t.equal(await call(SUBSCRIBE, { patterns: [long] }), 'TOO_LARGE!');
  t.equal(await call(SUBSCRIBE, { channels: Array(1025).fill(name) }), 'BAD_REQUEST!');
  t.equal(await call(EVAL, { sha, keys: [long], args: [] }), 'result', 'the script does not use the key');
  t.equal(await call(EVAL, { sha, source: name, keys: [], args: [] }), 'BAD_REQUEST!');
  t.equal(await call(WATCH, { key: name }), 'BAD_REQUEST!', 'a subscriber cannot watch');
});
