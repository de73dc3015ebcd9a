/**
 * Runs the Dockerfile's instructions as a script, with a folder as the root of each stage, and then a node as the image would.
 * It needs a package registry. The base image is this machine's Node.js, and the user `node` is the current one.
 */
import { execFile } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import t from 'tap';
import { freePorts, HOST } from '../process/ports.ts';
import { startProgram } from '../process/program.ts';
import { writeLevel } from '../support/level-store.ts';
import { projectRoot } from '../support/project-root.ts';
import { dockerSteps, imageEnvironment, printed } from './printed.ts';

const execute = promisify(execFile);
const BUILD_MS_MAX = 900_000;
const IMAGE_PATH = /(?<=^| )\/(?=build|opt|usr|data|run)/g;

/** What `.dockerignore` lets into the build. */
function contextEntries(): string[] {
  const lines = readFileSync(join(projectRoot(), '.dockerignore'), 'utf8').match(/^[^#\n].*/gm)!;
  if (lines[0] !== '*') throw new Error('.dockerignore must start by leaving out everything');
  return lines.slice(1).map((line) => line.slice(1));
}

/** @returns the root of the last stage. */
async function build(dockerfile: string, folder: string): Promise<string> {
  const stages = new Map<string, string>();
  let [root, cwd] = ['', ''];
  for (const { instruction, rest } of dockerSteps(dockerfile)) {
    const words = rest.split(' ');
    if (instruction === 'FROM') {
      root = cwd = join(folder, `stage${stages.size}`);
      stages.set(`--from=${words[2]}`, root);
      for (const path of ['usr/local/bin', 'opt']) mkdirSync(join(root, path), { recursive: true });
    } else if (instruction === 'WORKDIR') {
      cwd = join(root, rest);
      mkdirSync(cwd);
    } else if (instruction === 'COPY' && rest === '. .') {
      for (const entry of contextEntries())
        cpSync(join(projectRoot(), entry), join(cwd, entry), { recursive: true });
    } else if (instruction === 'COPY') {
      await execute('cp', ['-a', join(stages.get(words[0]!)!, words[1]!), join(root, words[2]!)]);
    } else if (instruction === 'RUN') {
      const command = rest
        .replace(IMAGE_PATH, `${root}/`)
        .replace('-o node -g node', `-o ${process.getuid!()} -g ${process.getgid!()}`);
      await execute('sh', ['-c', command], { cwd });
    }
  }
  return root;
}

t.test(
  'the image builds, needs credentials, passes its health check and stops',
  { timeout: BUILD_MS_MAX },
  async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'quoral-image-'));
    t.teardown(() => rmSync(folder, { recursive: true, force: true }));
    const dockerfile = await printed('docker');
    const root = await build(dockerfile, folder);
    const manifest = (path: string) => readFileSync(join(path, 'package.json'), 'utf8');
    t.notOk(
      JSON.parse(manifest(join(root, 'opt/quoral'))).scripts.prepare,
      'npm has no install script to warn of',
    );
    t.equal(
      manifest(join(folder, 'stage0/build')),
      manifest(projectRoot()),
      'packing leaves the manifest alone',
    );
    rmSync(join(folder, 'stage0'), { recursive: true });
    t.notOk(existsSync(join(root, 'opt/quoral/node_modules/typescript')), 'the build tools are left behind');

    const setting = (name: string) =>
      dockerSteps(dockerfile).find(({ instruction }) => instruction === name)!.rest;
    const bin = join(root, 'usr/local/bin') as `/${string}`;
    const kvcli = async (...args: string[]) => (await execute(join(bin, 'kvcli'), args)).stdout;
    t.equal(await kvcli('deploy', 'docker'), dockerfile, 'the packed kvcli prints the files too');

    const [port, httpPort] = await freePorts(2);
    const localize = (value: string) =>
      value
        .replace('0.0.0.0:7400', `${HOST}:${port}`)
        .replace('0.0.0.0:8400', `${HOST}:${httpPort}`)
        .replace(IMAGE_PATH, `${root}/`);
    const env = Object.fromEntries(
      Object.entries(imageEnvironment(dockerfile)).map(([name, value]) => [name, localize(value)]),
    );
    const start = (more: Record<string, string> = {}) =>
      startProgram(t, `${bin}/${JSON.parse(setting('ENTRYPOINT'))[0]}`, ['--name', 'n1'], {
        env: { ...env, ...more },
      });
    const [, ...probe]: string[] = JSON.parse(setting('HEALTHCHECK').split(' CMD ')[1]!);
    const isHealthy = (more: Record<string, string> = {}) =>
      execute(process.execPath, probe, { env: { ...env, ...more } }).then(
        () => true,
        () => false,
      );

    const refused = start();
    t.equal((await refused.ended()).code, 1);
    t.matchStrict(refused.said, [/secrets\/cluster-secret/]);
    t.equal(await isHealthy(), false);

    const secrets = join(root, 'run/secrets');
    await kvcli('tls', 'init', secrets, '--hosts', 'n1');
    for (const file of ['cluster-secret', 'password'])
      writeFileSync(join(secrets, file), await kvcli('secret', 'new'));
    const tls = {
      QUORAL_TLS_CERT: join(secrets, 'node.pem'),
      QUORAL_TLS_KEY: join(secrets, 'node-key.pem'),
      QUORAL_TLS_CA: join(secrets, 'ca.pem'),
    };
    // The first run converts a LevelDB directory, which shows that the image has the optional native module.
    await writeLevel(env.QUORAL_DATA!, []);
    for (const more of [{}, tls]) {
      const node = start(more);
      await node.says(/n1 serves on /);
      t.equal(await isHealthy(more), true);
      node.kill(setting('STOPSIGNAL') as NodeJS.Signals);
      t.equal((await node.ended()).code, 0);
    }
  },
);
