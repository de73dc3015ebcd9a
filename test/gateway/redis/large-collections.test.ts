/** Numeric cursors through a collection that is too large for one reply, and the size limit before the cluster has pages. */
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { ScanHandles } from '../../../src/service/execution/scan-handles.ts';
import { Cluster } from '../../support/cluster.ts';
import { hostPrograms } from '../../support/programs.ts';
import { RespClient } from '../../support/resp-client.ts';

const MIB = 2 ** 20;
const SCRIPT = "redis.call('INCR','n')return(redis.call('HSCAN','h',tonumber(ARGV[1]),'COUNT',1))";

t.test('a numeric cursor continues in plain commands, transactions and scripts', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b'] });
  const [client, other] = [await RespClient.connect(cluster, 'a'), await RespClient.connect(cluster, 'b')];
  await cluster.eventually(async () =>
    (await client.run('CONFIG', 'GET', 'max-collection-size')).includes(`${512 * MIB}`),
  );
  t.equal(await client.run('HSET', 'h', ...'a1b2c3d4e5f6g7', 'z', 'x'.repeat(8 * MIB)), ':8');
  let cursor = '0';
  const nextField = async (lines: string, through = client) => {
    const reply = (await through.lines(...lines.replace('?', cursor).split('; '))).at(-1)!;
    const match = /\["(\d+)", \["(\w)", "\d"\]\]/.exec(reply);
    cursor = match?.[1] ?? '0';
    return match?.[2] ?? reply;
  };
  t.equal(await nextField('HSCAN h ? COUNT 1'), 'a');
  t.equal(await nextField('HDEL h a; HSCAN h ? COUNT 1'), 'b');
  t.equal(await nextField('MULTI; HSET h g 8; HSCAN h ? COUNT 1; EXEC'), 'c');
  t.equal(await nextField('MULTI; INCR n; HSCAN h ? COUNT 1; EXEC'), 'd');
  t.equal(await nextField(`EVAL ${SCRIPT} 2 h n ?`), 'e');
  const { refusals } = await hostPrograms(t, cluster);
  t.equal(await nextField(`EVAL ${SCRIPT} 2 h n ?`), 'f');
  t.strictSame(
    [refusals.length, await client.run('GET', 'n')],
    [1, '"3"'],
    'a forwarded script returns to its node',
  );
  t.equal(await nextField('HSCAN h ? COUNT 1', other), 'g', 'another node asks for the cursor');
  t.equal(await client.run('HSCAN', 'h', cursor, 'MATCH', 'none'), '["0", []]');
  t.equal(await other.run('HSCAN', 'h', '@', 'COUNT', '1'), '["@Yw", ["b", "2"]]');
  t.equal(await client.run('HSCAN', 'h', '@Yw', 'COUNT', '1'), '["@ZA", ["c", "3"]]');
});

t.test('handles are bounded, can be used again, and outlast a faster scan', async (t) => {
  const handles = new ScanHandles({ name: 'a', random: new SeededRandom(1), links: () => [] });
  const long = 'x'.repeat(MIB);
  const [slow, used] = [handles.issue('slow'), handles.issue('used')];
  t.strictSame([handles.resolve(used), handles.resolve(used)], ['used', 'used']);
  for (let i = 0; i < 10; i++) handles.resolve(handles.issue(long));
  t.strictSame([handles.resolve(slow), handles.resolve(used)], ['slow', undefined]);
  const abandoned = handles.issue('abandoned');
  t.equal(handles.resolve(handles.issue(long.repeat(5)))?.length, 5 * MIB);
  t.equal(handles.resolve(abandoned), undefined);
});
