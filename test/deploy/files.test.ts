/** The options of `kvcli deploy`, and what its files say. Their own tools check them in `tools.long.test.ts`. */
import { spawnSync } from 'node:child_process';
import t from 'tap';
import { parse } from 'yaml';
import { credentials } from '../../cli/deploy/node-setup.ts';
import { OPTION_SPECS } from '../../src/options/table.ts';
import { kvcli } from '../cli/kvcli-run.ts';
import {
  composeLaunches,
  imageEnvironment,
  kubernetesLaunches,
  manifestsOf,
  printed,
  setupScript,
  statefulSetOf,
  unitValues,
} from './printed.ts';

const HOSTS = ['--hosts', 'db1,db2,db3'];
const dockerfile = await printed('docker');

t.test('the image neither opens a node nor lets it start a cluster alone', async (t) => {
  const names = Object.keys(imageEnvironment(dockerfile));
  t.ok(names.includes('QUORAL_PASSWORD_FILE'));
  t.strictSame(
    names.filter((name) => /BOOTSTRAP|NO_PASSWORD|OPTIONAL/.test(name)),
    [],
  );
});

t.test(
  'each file is the same at every run, so it holds no generated secret, and needs no node',
  async (t) => {
    for (const args of [
      ['docker'],
      ['compose'],
      ['systemd', ...HOSTS],
      ['kubernetes'],
      ['backup-systemd', ...HOSTS],
      ['backup-kubernetes'],
      ['prometheus'],
      ['grafana'],
    ]) {
      const { output, hosts } = await kvcli(['--json', 'deploy', ...args]);
      t.matchStrict(output.json, [{ file: String }]);
      t.equal((output.json[0] as { text: string }).text, await printed(...args), args.join(' '));
      t.strictSame(hosts, []);
    }
  },
);

t.test('a backup gets its key and what a client needs, and no secret of the nodes', async (t) => {
  const unit = await printed('backup-systemd', ...HOSTS, '--tls', '--keep', '1d 12h');
  const manifest = await printed('backup-kubernetes', '--tls', '--keep', '1d 12h');
  const files = ['password', 'ca.pem', 'backup.key'];
  const found = (text: string, pattern: RegExp) => Array.from(text.matchAll(pattern), ([, file]) => file);
  t.strictSame(found(unit, /^LoadCredential=([^:]+)/gm), files);
  t.strictSame(found(unit, /\$\{CREDENTIALS_DIRECTORY\}\/(\S+)/g), files);
  t.strictSame(found(manifest, /path: (\S+)/g), files);
  t.strictSame(found(manifest, /"\/etc\/quoral\/([^"]+)/g), files);
  for (const file of [unit, manifest]) t.matchStrict(file, /--keep\W+1d12h/);
  t.equal(statefulSetOf(manifest).spec.replicas, 1);
  t.notMatchStrict(
    manifest,
    /app.kubernetes.io\/name: quoral,/,
    'the services of the nodes do not select it',
  );
  await t.rejects(printed('backup-kubernetes', '--keep', '6m'), /needs the unit/);
  await t.rejects(printed('backup-kubernetes', '--name', 'a'.repeat(46)), /at most 45 characters/);
});

t.test('the credentials name options of kvd', async (t) => {
  for (const { flag, variable } of credentials(true))
    t.equal(OPTION_SPECS.find((spec) => spec.flag === flag)?.variable, variable);
});

t.test('every node needs a login, and the same three nodes form a cluster of any size', async (t) => {
  const clusters = [
    composeLaunches(await printed('compose', '--nodes', '5'), dockerfile),
    kubernetesLaunches(await printed('kubernetes', '--nodes', '5'), dockerfile),
  ];
  for (const launches of clusters) {
    const addresses = launches.map(({ env }) => env.QUORAL_ADVERTISE);
    t.equal(new Set(addresses).size, 5);
    for (const { env } of launches)
      t.matchStrict(env, {
        QUORAL_JOIN: new RegExp(`^${addresses.slice(0, 3).join(',')}$`),
        QUORAL_BOOTSTRAP_EXPECT: '3',
        QUORAL_CLUSTER_SECRET_FILE: /cluster-secret$/,
        QUORAL_PASSWORD_FILE: /password$/,
      });
  }
  t.strictSame(
    statefulSetOf(await printed('kubernetes', '--nodes', '5')).spec.template,
    statefulSetOf(await printed('kubernetes')).spec.template,
    'adding pods restarts none',
  );
});

t.test(
  'Redis clients get the advertised addresses, and a node that is cut off disconnects them',
  async (t) => {
    const { variable } = OPTION_SPECS.find(({ flag }) => flag === '--disconnect-when-cut-off')!;
    const sentinelsOf = (file: string) =>
      JSON.parse(`[${/^#.*SentinelAddrs: +\[\]string\{(.*?)\}/m.exec(file)?.[1]}]`);
    for (const [target, launchesOf] of [
      ['compose', composeLaunches],
      ['kubernetes', kubernetesLaunches],
    ] as const) {
      const file = await printed(target);
      const launches = launchesOf(file, dockerfile);
      t.strictSame(
        sentinelsOf(file),
        launches.map(({ env }) => env.QUORAL_ADVERTISE),
      );
      for (const { env } of launches) t.equal(env[variable], 'true');
      t.notMatch(setupScript(file), /Sentinel/);
    }
    const unit = await printed('systemd', ...HOSTS, '--nodes-per-host', '2');
    t.strictSame(sentinelsOf(unit), ['db1:7400', 'db2:7400', 'db3:7400']);
    t.ok(unitValues(unit, 'Environment').includes(`${variable}=true`));
  },
);

t.test('the nodes of one host share its zone, and the founders are on different hosts', async (t) => {
  const unit = await printed('systemd', '--hosts', 'DB1, 10.0.0.6,[fd00::7]', '--nodes-per-host', '2');
  t.equal(unitValues(unit, 'Environment')[0], 'QUORAL_JOIN=db1:7400,10.0.0.6:7400,[fd00::7]:7400');
  t.strictSame(
    [...setupScript(unit).matchAll(/ADVERTISE=([^ ']+).*HTTP=([^ ']+).*ZONE=(\S+) > .*\/(.*)\.env/g)].map(
      (match) => match.slice(1).join(' '),
    ),
    [
      'db1:7400 0.0.0.0:8400 db1 n1-1',
      'db1:7401 0.0.0.0:8401 db1 n1-2',
      '10.0.0.6:7400 10.0.0.6:8400 10.0.0.6 n2-1',
      '10.0.0.6:7401 10.0.0.6:8401 10.0.0.6 n2-2',
      '[fd00::7]:7400 [fd00::7]:8400 host_3 n3-1',
      '[fd00::7]:7401 [fd00::7]:8401 host_3 n3-2',
    ],
  );
});

t.test('names that look like booleans, numbers or specifiers stay text', async (t) => {
  const file = await printed(
    'kubernetes',
    '--name',
    'no',
    '--namespace',
    '010',
    '--image',
    '1:30',
    '--storage-class',
    'null',
  );
  t.strictSame(
    manifestsOf(file).map(({ metadata }) => [metadata.name, metadata.namespace]),
    ['no', 'no-client', 'no', 'no'].map((name) => [name, '010']),
  );
  t.hasStrict(statefulSetOf(file).spec, {
    serviceName: 'no',
    selector: { matchLabels: { 'app.kubernetes.io/instance': 'no' } },
    template: { spec: { containers: [{ image: '1:30' }] } },
    volumeClaimTemplates: [{ spec: { storageClassName: 'null' } }],
  });
  t.equal(parse(await printed('compose', '--image', 'true'), { merge: true }).services.n1.image, 'true');
  t.equal(parse(await printed('prometheus', '--job', '12')).groups[0].name, '12');
  const unit = await printed('systemd', ...HOSTS, '--kvd', '/opt/50%i off/kvd');
  t.matchStrict(unitValues(unit, 'ExecStart')[0], /^"\/opt\/50%%i off\/kvd" --name %i /);
});

t.test('--tls gives every node a certificate, and the probes follow', async (t) => {
  const kubernetes = await printed('kubernetes', '--tls');
  const launches = [
    ...composeLaunches(await printed('compose', '--tls'), dockerfile),
    ...kubernetesLaunches(kubernetes, dockerfile),
  ];
  for (const { env } of launches) t.matchStrict(env.QUORAL_TLS_CERT, /node\.pem$/);
  t.matchStrict(unitValues(await printed('systemd', ...HOSTS, '--tls'), 'ExecStart'), [/--tls-cert /]);
  t.hasStrict(statefulSetOf(kubernetes).spec.template.spec.containers[0], {
    livenessProbe: { httpGet: { path: '/livez', scheme: 'HTTPS' } },
    readinessProbe: { httpGet: { path: '/readyz?replica', scheme: 'HTTPS' } },
  });
});

t.test('sizes are written in the units of each target', async (t) => {
  t.matchStrict(await printed('compose', '--memory', '2GiB'), /^ {2}mem_limit: 2g$/m);
  t.strictSame(unitValues(await printed('systemd', ...HOSTS, '--memory', '1GB'), 'MemoryMax'), ['954M']);
  t.hasStrict(statefulSetOf(await printed('kubernetes', '--memory', '1.5Gi', '--disk', '1TiB')).spec, {
    template: { spec: { containers: [{ resources: { limits: { memory: '1600Mi' } } }] } },
    volumeClaimTemplates: [{ spec: { resources: { requests: { storage: '1024Gi' } } } }],
  });
});

t.test('a node leaves memory to kvcli in its pod, and to the other nodes of its host', async (t) => {
  t.matchStrict(await printed('kubernetes'), /QUORAL_MEMORY_RESERVE.*\s*.*64MiB/);
  t.matchStrict(await printed('compose'), /QUORAL_NODES_PER_HOST: "3"/);
  t.notMatch(await printed('compose', '--memory', '2GiB'), /NODES_PER_HOST/);
});

t.test('pods start together, find each other before they are ready, and leave one at a time', async (t) => {
  const file = await printed('kubernetes');
  t.hasStrict(manifestsOf(file), [
    { kind: 'Service', spec: { clusterIP: 'None', publishNotReadyAddresses: true } },
    { kind: 'Service' },
    { kind: 'StatefulSet', spec: { podManagementPolicy: 'Parallel' } },
    { kind: 'PodDisruptionBudget', spec: { maxUnavailable: 1 } },
  ]);
  const rule = (text: string) => Object.keys(statefulSetOf(text).spec.template.spec.affinity.podAntiAffinity);
  t.matchStrict(rule(file), [/^required/]);
  t.matchStrict(rule(await printed('kubernetes', '--share-hosts')), [/^preferred/]);
});

t.test('the file says where the image comes from, and warns of shared hosts', async (t) => {
  const plain = await printed('kubernetes');
  t.matchStrict(plain, /names no registry/);
  t.notMatch(plain, /imagePullSecrets|WARNING/);
  const file = await printed('kubernetes', '--image', 'hub.example:5000/a/quoral', '--pull-secret', 'no');
  t.hasStrict(statefulSetOf(file).spec.template.spec, { imagePullSecrets: [{ name: 'no' }] });
  t.matchStrict(setupScript(file), /create secret docker-registry no --docker-server=hub\.example:5000 /);
  t.matchStrict(await printed('kubernetes', '--share-hosts'), /^# WARNING: .* all replicas of a key/m);
  t.notMatch(setupScript(plain), /leave|pvc|orphan/, 'the script at the top removes nothing');
});

t.test('a pod restarts only after a health check has passed', async (t) => {
  const file = await printed('kubernetes');
  t.hasStrict(statefulSetOf(file).spec, { updateStrategy: { type: 'OnDelete', rollingUpdate: null } });
  const restart = /^\(for .*/ms.exec(setupScript(file))?.[0];
  const steps = [
    ...[0, 1, 2].flatMap((i) => [`health quoral-${i}`, `delete quoral-${i}`]),
    'health quoral-0',
  ];
  // Each step fails in turn, and then none.
  for (let failing = 1; failing <= steps.length + 1; failing++) {
    const kubectl = `kubectl() {
      case "$*" in *' health --wait '*) echo health $4 ;; *) echo $3 $5 ;; esac
      [ $((step += 1)) != ${failing} ]
    }`;
    const { status, stdout } = spawnSync('sh', ['-c', `step=0\n${kubectl}\n${restart}`], {
      encoding: 'utf8',
    });
    t.strictSame(stdout.trim().split('\n'), steps.slice(0, failing));
    t.equal(status, failing > steps.length ? 0 : 1);
  }
});

t.test('an invalid option prints nothing, and the error says what is expected', async (t) => {
  const rows: [args: string[], error: RegExp][] = [
    [[], /missing subcommand/],
    [['compose', '--nodes', '2'], /from 3 to 100/],
    [['compose', '--image', 'quoral:1\nprivileged: true'], /an image name/],
    [['compose', '--image', 'quoral:$TAG'], /an image name/],
    [['docker', '--base', 'node:24 AS other'], /an image name/],
    [['compose', '--memory', '512'], /at least 256\.0 MiB/],
    [['kubernetes', '--disk', '2GB/s'], /a size/],
    [['kubernetes', '--name', '1st'], /starting with a letter/],
    [['kubernetes', '--name', 'a'.repeat(53)], /up to 52/],
    [['kubernetes', '--namespace', 'Shop'], /lower-case/],
    [['kubernetes', '--storage-class', 'a b'], /storage class/],
    [['kubernetes', '--pull-secret', 'a;b'], /name of a secret/],
    [['prometheus', '--job', 'a"b'], /letters, digits/],
    [['systemd'], /--hosts/],
    [['systemd', '--hosts', 'a,b'], /3 to 100 nodes, and these options make 2/],
    [['systemd', ...HOSTS, '--nodes-per-host', '34'], /make 102/],
    [['systemd', '--hosts', 'a,b,A'], /a is listed twice/],
    [['systemd', '--hosts', 'a,b,c:7400'], /leave out the port/],
    [['systemd', '--hosts', 'a,,c'], /"" is not/],
    [['systemd', '--hosts', 'a,b,0.0.0.0'], /is not the name/],
    [['systemd', '--hosts', 'a,b,10.0.0.256'], /is not the name/],
    [['systemd', ...HOSTS, '--kvd', 'bin/kvd'], /absolute path/],
    [['systemd', ...HOSTS, '--kvd', '/bin/kvd\nUser=root'], /absolute path/],
  ];
  for (const [args, error] of rows) {
    const { exitCode, output } = await kvcli(['deploy', ...args]);
    t.equal(exitCode, 2, args.join(' '));
    t.matchStrict(output.notes.join('\n'), error);
    if (args.length > 0) t.equal(output.text, '');
  }
});
