/** Streams in a cluster: consumers on several nodes, and access to keys whose positions vary. */
import t from 'tap';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';
import { SecuredRig } from './secured-rig.ts';

t.test('a group delivers each entry once to consumers on different nodes', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b'] });
  const [a, b] = [await RespClient.connect(cluster, 'a'), await RespClient.connect(cluster, 'b')];
  await cluster.eventually(
    async () => (await a.run('XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM')) === '+OK',
  );
  t.strictSame(await b.lines('TYPE s', 'XGROUP CREATE s g 0', 'XPENDING s h'), [
    '+stream',
    '-BUSYGROUP Consumer Group name already exists',
    "-NOGROUP No such key 's' or consumer group 'h'",
  ]);
  const ids = await a.lines(...Array<string>(12).fill(`XADD s * f ${'v'.repeat(1000)}`));
  const replies: string[] = [];
  for (const [i, client] of [a, b, a, b].entries())
    replies.push(...(await client.lines(`XREADGROUP GROUP g c${i} COUNT 5 STREAMS s >`)));
  t.strictSame(replies.join().match(/"\d+-\d+"/g), ids);
  t.equal(await b.run('XACK', 's', 'g', ...ids.map((id) => id.slice(1, -1))), ':12');
});

t.test('access rules apply to exactly the keys of a command', async (t) => {
  const rig = await SecuredRig.formed();
  const user = await rig.user('user', '~own %R~shown +@stream -xgroup|destroy');
  const cases: [line: string, reply: RegExp][] = [
    ['XGROUP CREATE own streams 0 MKSTREAM', /^\+OK/],
    ['XADD own 1-1 f v', /1-1/],
    ['XREAD COUNT 1 STREAMS shown own 0 0', /1-1/],
    ['XREADGROUP NOACK GROUP streams streams STREAMS own >', /1-1/],
    ['XREAD STREAMS own hidden 0 0', /^-NOPERM .* a key/],
    ['XREADGROUP GROUP streams own STREAMS shown >', /^-NOPERM .* a key/],
    ['XINFO STREAM hidden', /^-NOPERM .* a key/],
    ['XGROUP DESTROY own streams', /^-NOPERM .*destroy/],
    ['XREAD STREAMS hidden own 0', /^-ERR Unbalanced/],
    ['XREADGROUP GROUP g c OTHER STREAMS hidden >', /^-ERR syntax error/],
  ];
  for (const [line, reply] of cases) t.matchStrict(await user.lines(line), [reply], line);
});
