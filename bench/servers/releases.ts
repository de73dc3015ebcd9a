/** Earlier releases, built from git history. The builds are cached in `node_modules/.cache`. */

import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import { mkdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { SystemClock } from '../../src/os/system-clock.ts';
import { poll, type Shell } from '../harness/shell.ts';
import { isRunning } from './is-running.ts';

/** In full, because `git fetch` accepts no abbreviation. */
export const RELEASES = {
  '0.2.0': 'a7669d5cae0fd068ff7b2a33c6540edda47c8ee2',
  '0.3.0': 'c3e9bae3f82ae06c4bdff00baec3acdc71f4881f',
  '0.4.0': 'bf193725bd362731030f02b50d383a14622e2799',
  '0.5.0': 'd90ac3319a8fb314f95cf3f3beaff0b97e359f66',
  '0.6.0': '3a74d3a308f805400d55eb50feab4c61d35b068b',
  '0.7.0': 'f7fd2a919b4cad09553cf06c98541d48927fb989',
  '0.8.0': 'cc81c15c7d84594950c40f8b7073adfa2f4624fe',
};
export type Release = keyof typeof RELEASES;
const CHECKOUT = join(import.meta.dirname, '../../..');
const ESBUILD = join(CHECKOUT, 'node_modules/.bin/esbuild');
const BUNDLER = 'dist/cli/build/bundle-programs.js';
/** Release 0.2.0 keeps its bundling step in `test/`. */
const SOURCES = ['src/**/*.ts', 'cli/**/*.ts', 'test/**/*.ts'];
const BUILD_WAIT = { intervalMs: 100, limitMs: 600_000 };
const FETCH_MS_MAX = 60_000;

interface LockedPackage {
  readonly version?: string;
  readonly dev?: boolean;
}

const exec = promisify(execFile);

/** @returns the root of the build; undefined if the commit is unavailable. @throws Error if the build fails. */
export async function releasedBuild(commit: string): Promise<string | undefined> {
  const cache = join(CHECKOUT, 'node_modules/.cache');
  const release = join(cache, `quoral-${commit}`);
  if (existsSync(release)) return release;
  if (!(await obtainCommit(commit))) return undefined;
  await mkdir(cache, { recursive: true });
  const isBuilding = () =>
    readdirSync(cache).some(
      (name) => name.startsWith(`${commit}-`) && isRunning(Number(name.slice(commit.length + 1))),
    );
  await poll(new SystemClock(), BUILD_WAIT, () => !isBuilding());
  if (existsSync(release)) return release;
  const draft = join(cache, `${commit}-${process.pid}`);
  mkdirSync(draft);
  try {
    await build(commit, draft);
    // The rename publishes a complete build, unless another process began at the same moment and was faster.
    await rename(draft, release).catch((error) => {
      if (!existsSync(release)) throw error;
    });
  } finally {
    await rm(draft, { recursive: true, force: true });
  }
  return release;
}

/** The `kvd.js` of a release. @param remedy ends the message if the release is unavailable. */
export async function releasedKvd(release: Release, shell: Shell, remedy = ''): Promise<string> {
  shell.say(`building release ${release}, unless it is cached`);
  const root = await releasedBuild(RELEASES[release]);
  if (root !== undefined) return join(root, 'dist/cli/kvd.js');
  throw new Error(`release ${release} is not in the git history and cannot be fetched${remedy}`);
}

async function obtainCommit(commit: string): Promise<boolean> {
  const options = {
    cwd: CHECKOUT,
    timeout: FETCH_MS_MAX,
    env: { ...process.env, GIT_TERMINAL_PROMPT: '0' },
  };
  const succeeds = (...args: string[]) =>
    exec('git', args, options).then(
      () => true,
      () => false,
    );
  return (await succeeds('cat-file', '-e', commit)) || succeeds('fetch', 'origin', commit);
}

async function build(commit: string, directory: string): Promise<void> {
  const archive = join(directory, 'source.tar');
  await exec('git', ['archive', '--output', archive, commit], {
    cwd: CHECKOUT,
  });
  await exec('tar', ['-xf', archive], { cwd: directory });
  await rm(archive);
  // Node and npm search parent directories, so the release finds this checkout's packages unless it installs its own.
  // It always uses this checkout's build tools.
  if (!(await hasSamePackages(directory)))
    await exec('npm', ['ci', '--ignore-scripts', '--omit=dev', '--prefer-offline', '--no-audit'], {
      cwd: directory,
    });
  // A release has been type-checked already, and esbuild strips the types in a fraction of the time that tsc takes.
  await exec(ESBUILD, [...SOURCES, '--outbase=.', '--outdir=dist', '--target=es2023'], { cwd: directory });
  if (existsSync(join(directory, BUNDLER))) await exec(process.execPath, [BUNDLER], { cwd: directory });
  else await exec('npm', ['run', 'postbuild'], { cwd: directory });
}

/** Whether this checkout locks every package that the release runs with at the same version. */
async function hasSamePackages(release: string): Promise<boolean> {
  const [theirs, ours] = await Promise.all([lockedPackages(release), lockedPackages(CHECKOUT)]);
  return Object.entries(theirs).every(
    ([path, { version, dev }]) => path === '' || dev === true || ours[path]?.version === version,
  );
}

async function lockedPackages(root: string): Promise<Record<string, LockedPackage>> {
  return JSON.parse(await readFile(join(root, 'package-lock.json'), 'utf8')).packages;
}
