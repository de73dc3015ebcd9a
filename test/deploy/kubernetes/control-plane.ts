/** A real etcd, API server and controller manager on loopback, without a scheduler or a kubelet. */
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Test } from 'tap';
import { isInstalled, Tool } from '../../clients/tools.ts';
import { until } from '../../process/program.ts';

const TOOLS = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kubectl'] as const;
const SERVER = 'https://127.0.0.1:6443';
const START_MS_MAX = 180_000;

export class ControlPlane {
  readonly kubeconfig: string;
  readonly #folder: string;
  readonly #token = randomUUID();

  constructor(folder: string) {
    this.#folder = folder;
    this.kubeconfig = join(folder, 'kubeconfig');
  }

  async start(t: Test): Promise<void> {
    const missing = TOOLS.filter((tool) => !isInstalled(tool));
    if (missing.length > 0) throw new Error(`install ${missing.join(' and ')}`);
    this.#writeCredentials();
    const options = { cwd: this.#folder };
    new Tool(t, 'etcd', ['--data-dir=etcd', '--unsafe-no-fsync'], options);
    const server = new Tool(
      t,
      'kube-apiserver',
      [
        '--etcd-servers=http://127.0.0.1:2379',
        '--bind-address=127.0.0.1',
        // The namespace has no other address to advertise.
        '--advertise-address=127.0.0.1',
        '--endpoint-reconciler-type=none',
        '--cert-dir=.',
        '--token-auth-file=tokens.csv',
        '--service-cluster-ip-range=10.96.0.0/24',
        `--service-account-issuer=${SERVER}`,
        '--service-account-key-file=accounts.pem',
        '--service-account-signing-key-file=accounts.pem',
      ],
      options,
    );
    await this.#until('/readyz').catch((error: Error) => {
      throw new Error(`${error.message}\n${server.stderr.slice(-2000)}`);
    });
    const args = [`--kubeconfig=${this.kubeconfig}`, '--leader-elect=false', '--secure-port=0'];
    new Tool(t, 'kube-controller-manager', args, options);
    await this.#until('/api/v1/namespaces/default/serviceaccounts/default');
  }

  /** A PATCH is a JSON merge patch. */
  send(method: string, path: string, body?: object): Promise<{ status: number; text: string }> {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const headers = { authorization: `Bearer ${this.#token}`, 'content-type': type };
    const ca = readFileSync(join(this.#folder, 'apiserver.crt'));
    return new Promise((resolve, reject) => {
      request(SERVER + path, { method, headers, ca }, (response) =>
        resolve(text(response).then((text) => ({ status: response.statusCode!, text }))),
      )
        .on('error', reject)
        .end(JSON.stringify(body));
    });
  }

  async list<T>(path: string): Promise<T[]> {
    return JSON.parse((await this.send('GET', path)).text).items;
  }

  async create(path: string, body: object): Promise<void> {
    const { status, text } = await this.send('POST', path, body);
    if (status !== 201) throw new Error(text);
  }

  #until(path: string): Promise<unknown> {
    return until(`${path} responds`, async () => (await this.send('GET', path)).status === 200, START_MS_MAX);
  }

  #writeCredentials(): void {
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    writeFileSync(join(this.#folder, 'accounts.pem'), privateKey.export({ type: 'pkcs1', format: 'pem' }));
    writeFileSync(join(this.#folder, 'tokens.csv'), `${this.#token},admin,admin,system:masters\n`);
    const config = {
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'test', cluster: { server: SERVER, 'certificate-authority': 'apiserver.crt' } }],
      users: [{ name: 'admin', user: { token: this.#token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin' } }],
      'current-context': 'test',
    };
    writeFileSync(this.kubeconfig, JSON.stringify(config));
  }
}
