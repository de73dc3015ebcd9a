/** Who may declare a cache. */
import t from 'tap';
import { ClusterSettings } from '../../../../src/service/system/cluster-settings.ts';
import { answerOf, HttpRig } from '../../../gateway/http/rig.ts';
import { SecuredRig } from '../../../gateway/redis/secured-rig.ts';
import { succeeded } from '../../../support/resp-client.ts';

const rig = await SecuredRig.formed();
const { admin, cluster } = rig;
const user = await rig.user('u', '+config|set +@transaction');
const declaring = (patterns: string) => ['CONFIG', 'SET', 'cache-keys', patterns];
const declared = async () => JSON.parse(await admin.run('CONFIG', 'GET', 'cache-keys'))[1];

async function prepare(rules: string, patterns: string): Promise<void> {
  await admin.lines(`ACL SETUSER u resetkeys -select ${rules}`);
  await admin.run(...declaring(patterns));
}

t.test('a user needs write access to each pattern that makes more keys evictable', async (t) => {
  for (const [rules, before, after, isAllowed] of [
    ['~s:*', '', '0:*', false],
    ['~s:*', '', '0:s:* 0:t:*', false],
    ['~s:*', '0:t:a*', '0:t:*', false],
    ['~s:?', '', '0:s:*', false],
    ['%R~*', '', '0:s:*', false],
    ['~*', '0:*', '1:*', false],
    ['~* +select', '', '0:* 1:*', true],
    ['%W~s:*', '', '0:%73:a*', true],
    ['~s:*', '1:* 0:t:*', '1:* 0:t:a* 0:s:*', true],
    ['~s:*', '1:*', '', true],
    ['~s:*', '0:*,volatile', '0:*', false],
    ['~s:*', '0:*,volatile', '0:*,volatile 0:t:*', false],
    ['~s:*', '0:*', '0:*,size=1gb', false],
    ['~s:*', '0:*,size=2gb', '0:*,size=2gb 0:t:*,size=1gb', false],
    ['~s:*', '0:* 0:t:*,size=1gb', '0:*,size=1gb', false],
    ['~s:*', '0:*,size=1gb', '0:*,volatile,size=2gb 0:t:* 0:s:*,size=1mb', true],
  ] as const) {
    await prepare(rules, before);
    t.matchStrict(await user.run(...declaring(after)), isAllowed ? /^\+OK/ : /^-NOPERM/, `${rules} ${after}`);
    t.equal(await declared(), isAllowed ? after : before);
  }
});

t.test('the rule holds in MULTI and over HTTP, and a denied request sets nothing', async (t) => {
  await prepare('~s:*', '');
  const words = [...declaring('0:t:*'), 'slowlog-max-len', '7'];
  const denial = /NOPERM .* to write every key that starts with .*t:/;
  t.matchStrict((await user.lines('MULTI', words.join(' '), 'EXEC'))[2], denial);
  const gateway = new HttpRig(cluster).gateway('a');
  const headers = { authorization: `Basic ${btoa('u:secret-of-u')}` };
  const answer = answerOf(gateway, 'POST /redis', { headers, body: JSON.stringify(words) });
  t.matchStrict((await cluster.until(answer)).text, denial);
  t.equal(await declared(), '');
  t.notMatch(succeeded(await admin.run('CONFIG', 'GET', 'slowlog-max-len')), /"7"/);
});

t.test("a node's outdated copy lets no user bring back a pattern that was removed", async (t) => {
  await prepare('~s:*', '');
  t.capture(ClusterSettings.prototype, 'get', (name) => (name === 'cache-keys' ? '0:*' : ''));
  t.matchStrict(await user.run(...declaring('0:*')), /^-NOPERM/);
});
