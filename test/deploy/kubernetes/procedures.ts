/** Runs the commands in the comments of the Kubernetes file against a real control plane, and evicts its pods. `main.ts` starts it. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import t from 'tap';
import { until } from '../../process/program.ts';
import { DeployedCluster } from '../deployed-cluster.ts';
import { commandsAfter, kubernetesLaunches, printed } from '../printed.ts';
import { ControlPlane } from './control-plane.ts';
import { PODS, type PodObject, PodRunner } from './pod-runner.ts';

const CLAIMS = '/api/v1/namespaces/default/persistentvolumeclaims';
const STEP_MS_MAX = 300_000;

interface Claim {
  readonly metadata: { readonly name: string };
  readonly spec: { readonly resources: { readonly requests: { readonly storage: string } } };
}

t.setTimeout(0);
const folder = mkdtempSync(join(tmpdir(), 'quoral-kubernetes-'));
process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
const plane = new ControlPlane(folder);
await plane.start(t);
await createVolumes(5);

let file = await print('--nodes', '5');
const cluster = new DeployedCluster(t);
const dockerfile = await printed('docker');
await cluster.setUp(file, () => kubernetesLaunches(file, dockerfile));
const runner = new PodRunner(plane, cluster);
t.teardown(() => runner.stop());

async function print(...args: string[]): Promise<string> {
  const image = ['--image', 'registry.example/quoral:1', '--pull-secret', 'login'];
  const text = await printed('kubernetes', ...image, '--storage-class', 'growing', ...args);
  writeFileSync(join(folder, 'quoral.yaml'), text);
  return text;
}

/** Only a bound claim can grow. Nothing mounts these volumes, so their paths are not used. */
async function createVolumes(count: number): Promise<void> {
  await plane.create('/apis/storage.k8s.io/v1/storageclasses', {
    metadata: { name: 'growing' },
    provisioner: 'kubernetes.io/no-provisioner',
    allowVolumeExpansion: true,
  });
  for (let i = 0; i < count; i++)
    await plane.create('/api/v1/persistentvolumes', {
      metadata: { name: `volume-${i}` },
      spec: {
        storageClassName: 'growing',
        accessModes: ['ReadWriteOnce'],
        capacity: { storage: '10Gi' },
        hostPath: { path: join(folder, `volume-${i}`) },
      },
    });
}

/** `kubectl exec` needs a kubelet, so its kvcli runs here instead. */
async function shell(script: string, variables: Record<string, string> = {}): Promise<void> {
  const local = script.replace(/kubectl -n default exec quoral-(\d) -- kvcli (.*)/g, (_, index, args) =>
    cluster.kvcliLine(Number(index), args),
  );
  const env = { ...process.env, ...variables, KUBECONFIG: plane.kubeconfig, KUBECACHEDIR: folder };
  await promisify(execFile)('sh', ['-ec', local], { cwd: folder, env, timeout: STEP_MS_MAX });
}

async function podUids(): Promise<string[]> {
  return (await plane.list<PodObject>(PODS)).map(({ metadata }) => metadata.uid);
}

/** @returns 201, or 429 if the budget forbids the eviction. */
async function evict(index: number): Promise<number> {
  const name = `quoral-${index}`;
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
  return (await plane.send('POST', `${PODS}/${name}/eviction`, eviction)).status;
}

t.test('the commands at the top of the file start five pods', { timeout: 0 }, async (t) => {
  await shell(commandsAfter(file, 'Store the login'), { REGISTRY_USER: 'user', REGISTRY_PASSWORD: 'secret' });
  await shell(commandsAfter(file, 'Start the cluster'));
  t.equal(runner.ready.size, 5);
  t.hasStrict((await plane.list<PodObject>(PODS))[0]!.spec, { imagePullSecrets: [{ name: 'login' }] });
  t.hasStrict(await plane.list('/api/v1/namespaces/default/secrets'), [
    { metadata: { name: 'login' }, type: 'kubernetes.io/dockerconfigjson' },
  ]);
});

t.test('five pods become three, and no member is left behind', { timeout: 0 }, async (t) => {
  file = await print();
  for (const N of ['4', '3']) await shell(commandsAfter(file, 'Applying a lower number'), { N });
  await shell(commandsAfter(file, 'Start the cluster'));
  const { members } = await cluster.withClient(0, (client) => client.ring());
  const names = ['quoral-0', 'quoral-1', 'quoral-2'];
  t.strictSame(members.map(({ name }) => name).sort(), names);
  t.strictSame(
    (await plane.list<Claim>(CLAIMS)).map(({ metadata }) => metadata.name),
    names.map((name) => `data-${name}`),
  );
  t.strictSame(runner.failures.splice(0), []);
});

t.test('a larger disk is refused, and then applied by its procedure', { timeout: 0 }, async (t) => {
  const before = await podUids();
  file = await print('--disk', '20GiB');
  await t.rejects(shell('kubectl apply -f quoral.yaml'), /Forbidden|immutable/);
  await shell(commandsAfter(file, 'Kubernetes refuses'));
  await shell(commandsAfter(file, 'Start the cluster'));
  const claims = await plane.list<Claim>(CLAIMS);
  t.strictSame(
    claims.map(({ spec }) => spec.resources.requests.storage),
    ['20Gi', '20Gi', '20Gi'],
  );
  t.strictSame(await podUids(), before, 'no pod has restarted');
});

t.test('a drain under the budget fails no write, although a volume is lost', { timeout: 0 }, async (t) => {
  runner.onStopped = (index) => index === 0 && cluster.loseDisk(0);
  const [before, writes] = [await podUids(), runner.writes];
  for (const index of [0, 1, 2]) {
    await until(`pod ${index} is evicted`, async () => (await evict(index)) === 201, STEP_MS_MAX);
    t.equal(await evict((index + 1) % 3), 429, 'the budget refuses a second eviction');
  }
  await until('all pods are replaced', () => before.every((uid, i) => runner.started.get(i) !== uid));
  await shell(commandsAfter(file, 'Start the cluster'));
  t.ok(runner.writes > writes + 10);
  t.strictSame(runner.failures, []);
  t.equal(await cluster.withClient(0, (client) => client.get('key0')), 'x');
});
