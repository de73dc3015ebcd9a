/** Downloads and uploads in parts: their results, limits and refusals. */
import t from 'tap';
import { encodePart } from '../../../src/collections/parts.ts';
import type { Body } from '../../../src/wire/body.ts';
import { HELLO, PARTS } from '../../../src/wire/message-type.ts';
import { clientOf } from '../../cli/restore/rig.ts';
import { AccessRig } from '../access/rig.ts';
import { nameAt, Rig, sample } from './rig.ts';

const rig = await Rig.start({ nodes: ['a'], options: { collectionBytesMax: 100_000 } });
const { cluster, kv } = rig;
const FEW = sample('set', 3);

/** Sends steps on a connection of its own, and resolves with the reply or the error's code. */
function connect(key: string, on = cluster, client = on.client('a')) {
  return async (body: Body): Promise<Body> => {
    const answer = await on.until(client.call(PARTS, body, key));
    return answer.kind === 'result' ? answer.body : { code: answer.kind === 'error' && answer.code };
  };
}

t.test('each type is downloaded as it was uploaded, and commands work on it', async (t) => {
  for (const type of ['hash', 'set', 'zset', 'list'] as const)
    for (const size of [1, 120]) {
      await rig.write(type, sample(type, size));
      t.strictSame(await rig.read(type), sample(type, size));
    }
  t.equal(await cluster.until(kv.command('HGET', 'hash', nameAt(77))), 'v77');
  t.equal(await cluster.until(kv.command('ZRANK', 'zset', nameAt(77))), 77);
  t.equal(await cluster.until(kv.command('RPUSH', 'list', nameAt(120))), 121);
  t.strictSame(await rig.read('list'), sample('list', 121));
});

t.test('a download pays for its pages, and only while it reads a part', async (t) => {
  const { memory } = cluster.machine('a').node!.host!.service;
  await rig.write('paid', sample('list', 120));
  const download = await rig.open('paid');
  const { usedBytes } = memory.status();
  memory.counters.peakBytes = 0;
  await cluster.until(download.parts(0)[Symbol.asyncIterator]().next());
  await cluster.run(20);
  t.ok(memory.counters.peakBytes > usedBytes + 4000, `${memory.counters.peakBytes} bytes`);
  t.equal(memory.status().usedBytes, usedBytes);
  await cluster.until(download.close());
});

t.test('a download takes a flat collection, but no string', async (t) => {
  await cluster.until(Promise.all([kv.command('SADD', 'flat', 'x'), kv.set('string', 'x')]));
  t.strictSame(await rig.read('flat'), { type: 'set', sections: [['x']] });
  await t.rejects(rig.read('string'), { code: 'WRONG_TYPE' });
  for (let i = 0; i < 10; i++) t.equal(await rig.read('absent'), undefined);
});

t.test('an upload honours conditions, expiry and the database', async (t) => {
  const expiresAtMs = Math.floor(cluster.clock.wallMs()) + 1000;
  t.equal(await rig.write('k', FEW, { if: 'present' }), null);
  const first = (await rig.write('k', FEW, { if: 'absent', expiresAtMs }))!;
  const version = await rig.write('k', sample('list', 5), { if: first, keepExpiry: true });
  t.equal(await rig.write('k', FEW, { if: first }), null);
  const other = new Rig(cluster, await clientOf(cluster, { db: 3 }));
  await other.write('k', FEW);
  const download = await rig.open('k');
  t.hasStrict(download, { type: 'list', size: 5, version, expiresAt: expiresAtMs });
  await cluster.until(download.close());
  await cluster.run(1100);
  t.strictSame([await rig.read('k'), await other.read('k')], [undefined, FEW]);
});

t.test('a bad upload leaves the key as it was', async (t) => {
  await rig.write('k', FEW);
  const part = (...members: string[]) => encodePart('set', 0, members);
  function* endless() {
    for (let i = 0; ; i++) yield part(nameAt(i).repeat(100));
  }
  const cases = [
    [[], /empty/],
    [[part('b'), part('a')], /not sorted/],
    [[part('abc').subarray(0, -1)], { code: 'BAD_REQUEST' }],
    [[encodePart('list', 0, ['a'])], /a part of a list/],
    [[Buffer.concat([part(), Buffer.alloc(600_000)])], /at most 524288 strings/],
    [endless(), { code: 'TOO_LARGE' }],
  ] as const;
  for (const [parts, error] of cases) await t.rejects(cluster.until(kv.writeParts('k', 'set', parts)), error);
  await t.rejects(rig.write('k', sample('list', 2), { restore: { run: 'none', block: 0 } }), /another run/);
  t.strictSame(await rig.read('k'), FEW);
});

t.test('a repeated step takes effect once, and a step out of order is refused', async (t) => {
  const { transfer } = await connect('k')({ step: 'create', type: 'list' });
  const send = connect('');
  const add = (index: number) => ({ step: 'add', index, part: encodePart('list', 0, ['x']) });
  const commit = { step: 'commit', options: {} };
  const BAD = { code: 'BAD_REQUEST' };
  const steps: [Body, Body][] = [
    [{ step: 'unknown' }, BAD],
    [{ step: 'create', type: 'list' }, BAD],
    [{ step: 'keep', transfer: 'other' }, { code: 'CONFLICT' }],
    [{ step: 'read', section: 0, rank: 0 }, BAD],
    [add(0), {}],
    [add(0), {}],
    [add(2), BAD],
    [commit, BAD],
    [{ step: 'seal' }, { sealed: true }],
    [add(1), BAD],
    [{ ...commit, options: { if: 7 } }, BAD],
  ];
  for (const [body, reply] of steps)
    t.strictSame(await send({ transfer, ...body }), reply, String(body.step));
  const committed = await send({ transfer, ...commit });
  await cluster.until(kv.command('RPUSH', 'k', 'y'));
  t.strictSame(await send({ transfer, ...commit }), committed);
  t.strictSame((await rig.read('k'))!.sections, [['x', 'y']]);
  await send({ step: 'close', transfer });
});

t.test('transfers are limited per connection and user, until abandoned ones expire', async (t) => {
  const admitted = async () => {
    const send = connect('k');
    let count = 0;
    while (count < 20 && (await send({ step: 'open' })).code === undefined) count++;
    return count;
  };
  for (let i = 0; i < 8; i++) t.equal(await admitted(), 8);
  t.strictSame(await connect('k')({ step: 'create', type: 'set' }), { code: 'BUSY' });
  await cluster.run(31_000);
  t.equal(await admitted(), 8);
});

t.test('only its user may continue a transfer, and only while it has access', async (t) => {
  const secured = await AccessRig.formed({ nodes: ['a'] });
  const connectAs = async (username: string) => {
    await secured.setUser(username, 'on >secret +@all -@admin ~*');
    const client = secured.cluster.client('a');
    await secured.cluster.until(
      client.call(HELLO, { protocol: 1, role: 'client', fieldTtls: true, username, password: 'secret' }),
    );
    return connect('k', secured.cluster, client);
  };
  const [ann, bo] = [await connectAs('ann'), await connectAs('bo')];
  const create = { step: 'create', type: 'set' };
  const DENIED = { code: 'PERMISSION_DENIED' };
  t.strictSame(await ann({ ...create, restore: { run: 'r', block: 0 } }), DENIED);
  const keep = { ...(await ann(create)), step: 'keep' };
  t.strictSame([await ann(keep), await bo(keep)], [{}, { code: 'CONFLICT' }]);
  await secured.setUser('ann', 'resetkeys %R~*');
  t.strictSame(await ann(keep), DENIED);
});
