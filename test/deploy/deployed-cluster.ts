/**
 * The nodes of a deployment file as processes on loopback, after its setup commands have run. Only host names, ports and paths
 * are replaced.
 */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Test } from 'tap';
import { shellWord } from '../../cli/text/shell-word.ts';
import { connect } from '../../src/client/index.ts';
import { runTool } from '../clients/tools.ts';
import { freeBasePort, HOST } from '../process/ports.ts';
import { type Program, run, startProgram } from '../process/program.ts';
import { type Launch, setupScript } from './printed.ts';

const KVCLI = [process.execPath, join(import.meta.dirname, '../../cli/kvcli.js')].map(shellWord).join(' ');
/** The programs that would act on this machine or others do nothing. */
const SHELL_PRELUDE = `set -e
docker() { :; }
kubectl() { :; }
systemctl() { :; }
kvcli() { ${KVCLI} "$@"; }`;
const HEALTH_LINE = /^.*kvcli (?:-h \S+ )?(.* health .*)$/m;
const CREDENTIALS = /\/etc\/quoral|\/run\/secrets/g;
const DATA = /^\/data$|^\/var\/lib\/quoral\/.*/;
const ADDRESS = /([\w.-]+):([78]400)/g;
const CLUSTER_ADDRESS = /^.*:9400$/;
const HEALTH_MS_MAX = 330_000;

export class DeployedCluster {
  readonly programs: Program[] = [];
  readonly #t: Test;
  readonly #folder = mkdtempSync(join(tmpdir(), 'quoral-deploy-'));
  #launches: readonly Launch[] = [];
  #healthArgs: string[] = [];
  #basePort = 0;

  constructor(t: Test) {
    this.#t = t;
    t.teardown(async () => {
      await Promise.all(this.programs.map((_, index) => this.stop(index, 'SIGKILL')));
      rmSync(this.#folder, { recursive: true, force: true });
    });
  }

  /** @param launchesOf gets a function that reads the files that the setup commands wrote. */
  async setUp(file: string, launchesOf: (read: (path: string) => string) => Launch[]): Promise<void> {
    const script = setupScript(file).replace(CREDENTIALS, 'secrets');
    await promisify(execFile)('sh', ['-c', `${SHELL_PRELUDE}\n${script.replace(HEALTH_LINE, '')}`], {
      cwd: this.#folder,
    });
    this.#healthArgs = HEALTH_LINE.exec(setupScript(file))![1]!.split(' ');
    this.#launches = launchesOf((path) => readFileSync(this.#localPath(path), 'utf8'));
    await this.chooseAddresses();
  }

  /** The nodes' next starts use other ports. */
  async chooseAddresses(): Promise<void> {
    this.#basePort = await freeBasePort(2 * this.#launches.length);
  }

  start(index: number): Program {
    const { args, env } = this.#launches[index]!;
    // As on a new ext4 volume.
    mkdirSync(join(this.#dataOf(index), 'lost+found'), { recursive: true });
    const localize = (text: string) =>
      this.#localPath(text)
        .replace(DATA, this.#dataOf(index))
        .replace(CLUSTER_ADDRESS, '127.0.0.1:0')
        .replace(ADDRESS, (_, host: string, port: string) => {
          const owner = this.#launches.findIndex((launch) => launch.env.QUORAL_ADVERTISE === `${host}:7400`);
          return this.#address(owner < 0 ? index : owner, port === '8400');
        });
    const localEnv = Object.fromEntries(Object.entries(env).map(([name, value]) => [name, localize(value)]));
    const program = startProgram(this.#t, 'kvd', args.map(localize), { env: localEnv });
    this.programs[index] = program;
    return program;
  }

  /** Resolves with the exit code. */
  async stop(index: number, signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    this.programs[index]!.kill(signal);
    return (await this.programs[index]!.ended()).code;
  }

  loseDisk(index: number): void {
    rmSync(this.#dataOf(index), { recursive: true });
  }

  /** Runs the health command of the file's instructions. */
  async awaitHealth(): Promise<void> {
    const args = ['-h', this.#address(0), ...this.#healthArgs.map((word) => this.#localPath(word))];
    const { code, stdout, stderr } = await run(this.#t, 'kvcli', args, { boundMs: HEALTH_MS_MAX });
    if (code !== 0)
      throw new Error([`${stdout}${stderr}`, ...this.programs.map((each) => each.tail())].join('\n'));
  }

  /** The shell command that stands for kvcli with these arguments in a node's container. */
  kvcliLine(index: number, args: string): string {
    return `${KVCLI} -h ${this.#address(index)} ${this.#localPath(args)}`;
  }

  /** Connects to one node with the password, for the time of `use`. */
  async withClient<T>(
    index: number,
    use: (client: Awaited<ReturnType<typeof connect>>) => Promise<T>,
  ): Promise<T> {
    const client = await connect(this.#address(index), {
      password: this.credential('password'),
      tls: this.#hasTls && { ca: this.credential('ca.pem') },
      timeoutMs: 10_000,
    });
    return use(client).finally(() => client.close());
  }

  credential(file: string): string {
    return readFileSync(join(this.#folder, 'secrets', file), 'utf8').trim();
  }

  httpUrl(index: number): string {
    return `${this.#hasTls ? 'https' : 'http'}://${this.#address(index, true)}`;
  }

  /** The status of a request without a login; 0 without a response. */
  async httpStatus(index: number, path: string): Promise<number> {
    const trust = this.#hasTls ? ['--cacert', join(this.#folder, 'secrets/ca.pem')] : [];
    const args = [
      '--noproxy',
      '*',
      '-so',
      '/dev/null',
      '-w',
      '%{http_code}',
      ...trust,
      this.httpUrl(index) + path,
    ];
    return Number((await runTool(this.#t, 'curl', args)).stdout);
  }

  get #hasTls(): boolean {
    return this.#healthArgs.includes('--tls-ca');
  }

  #address(index: number, isHttp = false): string {
    return `${HOST}:${this.#basePort + 2 * index + (isHttp ? 1 : 0)}`;
  }

  #dataOf(index: number): string {
    return join(this.#folder, `data${index}`);
  }

  #localPath(text: string): string {
    return text.replace(CREDENTIALS, join(this.#folder, 'secrets'));
  }
}
