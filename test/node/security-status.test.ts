/** Which security settings get a warning. */
import t from 'tap';
import { securityStatus } from '../../src/monitoring/security-status.ts';
import { ownConditionTexts } from '../monitoring/condition-texts.ts';
import { AccessRig, PASSWORD } from '../service/access/rig.ts';
import { RespClient } from '../support/resp-client.ts';

t.test('kvcli warns about an exposed node without a password, and about --auth-optional', async (t) => {
  const entry = [new Uint8Array(32)];
  const none = { clusterSecrets: [], passwords: [] };
  const secret = { ...none, clusterSecrets: entry };
  const both = { ...secret, passwords: entry };
  const warnings = (...input: Parameters<typeof securityStatus>) =>
    ownConditionTexts({ security: securityStatus(...input) }).map((text) => /^no \w+|^\S+/.exec(text)![0]);
  for (const credentials of [none, secret, both]) t.strictSame(warnings({}, credentials), []);
  t.strictSame(warnings({ authOptional: true }, none), []);
  t.strictSame(warnings({ isExposed: true }, none), ['no authentication']);
  t.strictSame(warnings({ isExposed: true }, secret), ['no password']);
  t.strictSame(warnings({ isExposed: true }, both), []);
  t.strictSame(warnings({ authOptional: true }, both), ['--auth-optional']);
  t.strictSame(warnings({ authOptional: true, isExposed: true }, secret), ['no password', '--auth-optional']);
  const security = { peers: 'optional', unauthenticatedPeers: ['n2', 'n3'] };
  t.matchStrict(ownConditionTexts({ security })[0], /without the secret: n2, n3/);
});

t.test('with --auth-optional the status counts the clients that have not logged in', async (t) => {
  const rig = await AccessRig.formed({ options: { authOptional: true } });
  const [first, second] = [
    await RespClient.connect(rig.cluster, 'a'),
    await RespClient.connect(rig.cluster, 'a'),
  ];
  const warning = () => ownConditionTexts(rig.root().monitor().status()).join();
  await first.run('PING');
  await second.run('PING');
  t.matchStrict(warning(), /connections without a login: 2/);
  await first.run('AUTH', PASSWORD);
  await second.run('AUTH', 'wrong');
  t.matchStrict(warning(), /connections without a login: 1/);
  await first.run('RESET');
  t.matchStrict(warning(), /connections without a login: 2/, 'RESET logs out');
});
