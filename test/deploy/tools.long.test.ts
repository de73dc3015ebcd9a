/** Compose, systemd and the Kubernetes schemas accept the files of `kvcli deploy`. None of the checks needs a running service. */
import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { parse } from 'yaml';
import { credentials } from '../../cli/deploy/node-setup.ts';
import { runTool, testWith } from '../clients/tools.ts';
import { printed } from './printed.ts';

const OPTIONS = ['--tls', '--memory', '2GiB'];
const BOUND = { boundMs: 180_000 };

await testWith(t, ['docker-compose'], 'Compose accepts the file without a warning', async (t) => {
  const folder = t.testdir({
    '3.yaml': await printed('compose'),
    '5.yaml': await printed('compose', '--nodes', '5', ...OPTIONS),
    'wrong.yaml': (await printed('compose')).replace('read_only', 'readonly'),
    secrets: Object.fromEntries(credentials(true).map(({ file }) => [file, ''])),
  });
  const config = (name: string) =>
    runTool(t, 'docker-compose', ['-p', 'quoral', '-f', join(folder, `${name}.yaml`), 'config'], BOUND);
  for (const nodes of [3, 5]) {
    const { code, stdout, stderr } = await config(String(nodes));
    t.strictSame([code, stderr], [0, '']);
    const { services } = parse(stdout);
    t.equal(Object.keys(services).length, nodes);
    t.hasStrict(services.n3.environment, { QUORAL_NAME: 'n3', QUORAL_JOIN: 'n1:7400,n2:7400,n3:7400' });
  }
  t.matchStrict((await config('wrong')).stderr, /readonly/, 'it would notice a mistake');
});

await testWith(t, ['systemd-analyze'], 'systemd accepts the unit without a warning', async (t) => {
  // systemd checks that the program exists, so it must read the path as it was given.
  const programs = '50%i off; é';
  const args = ['--hosts', 'db1,10.0.0.6,fd00::7', '--kvd', join(t.testdirName, programs, 'kvd')];
  const unit = await printed('systemd', ...args);
  const folder = t.testdir({
    [programs]: { kvd: '' },
    'backup@.service': await printed('backup-systemd', ...args.with(2, '--kvcli'), '--tls'),
    'plain@.service': unit,
    'full@.service': await printed('systemd', ...args, ...OPTIONS),
    'wrong@.service': unit.replace('DynamicUser', 'DynamicUsers'),
  });
  chmodSync(join(folder, programs, 'kvd'), 0o755);
  const verify = (name: string) =>
    runTool(t, 'systemd-analyze', ['verify', join(folder, `${name}@.service`)], BOUND);
  for (const name of ['plain', 'full', 'backup']) {
    const { code, stderr } = await verify(name);
    // The machine's own units may cause warnings too.
    t.strictSame([code, stderr.split('\n').filter((line) => line.includes(`${name}@`))], [0, []], stderr);
  }
  t.matchStrict((await verify('wrong')).stderr, /wrong@.*DynamicUsers/, 'it would notice a mistake');
});

await testWith(t, ['kubernetes-validate'], 'the manifests match the schemas of Kubernetes', async (t) => {
  const plain = await printed('kubernetes');
  const full = await printed(
    'kubernetes',
    '--share-hosts',
    '--storage-class',
    '10',
    '--name',
    'no',
    ...OPTIONS,
  );
  const backup = await printed('backup-kubernetes', '--tls', '--pull-secret', 'login');
  const folder = t.testdir({
    'right.yaml': `${plain}---\n${full}---\n${backup}`,
    'wrong.yaml': plain.replace('podManagementPolicy', 'podPolicy'),
  });
  const validate = (version: string, name: string) =>
    runTool(t, 'kubernetes-validate', ['--strict', '-k', version, join(folder, `${name}.yaml`)], BOUND);
  for (const version of ['1.25', '1.37']) {
    const { code, stdout, stderr } = await validate(version, 'right');
    t.strictSame([code, stdout.match(/^INFO/gm)?.length], [0, 9], stdout + stderr);
  }
  t.matchStrict(
    await validate('1.37', 'wrong'),
    { code: 1, stdout: /podPolicy/ },
    'it would notice a mistake',
  );
});
