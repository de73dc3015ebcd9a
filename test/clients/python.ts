/** Installs Python libraries from PyPI for the duration of a test. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Test } from 'tap';
import { skip } from '../support/skip.ts';
import { runTool } from './tools.ts';

const INSTALL_MS_MAX = 180_000;

const INSTALL = `
import subprocess, sys, venv
venv.create(sys.argv[1], with_pip=True)
subprocess.run([sys.argv[1] + "/bin/pip", "install", "--quiet", "--no-compile", "--target", *sys.argv[2:]], check=True)
`;

/** The arguments with which `python3` installs pip's `requirements` into the folder `packages` of `directory`. */
export function pythonInstallArguments(directory: string, requirements: readonly string[]): string[] {
  return ['-c', INSTALL, join(directory, 'venv'), join(directory, 'packages'), ...requirements];
}

/**
 * Returns the folder to add to `sys.path`. If the installation fails, it returns undefined and skips the test, or fails it
 * where tools are required.
 * @param requirements each a name and an exact version, such as `redis==8.2.1`.
 */
export async function installPythonLibrary(t: Test, ...requirements: string[]): Promise<string | undefined> {
  const directory = await mkdtemp(join(tmpdir(), 'quoral-python-'));
  t.teardown(() => rm(directory, { recursive: true, force: true }));
  const packages = join(directory, 'packages');
  const args = pythonInstallArguments(directory, requirements);
  const { code, stderr } = await runTool(t, 'python3', args, { boundMs: INSTALL_MS_MAX });
  if (code === 0) return packages;
  if (process.env.QUORAL_CLIENT_TOOLS === 'required') t.fail(`cannot install ${requirements}`, { stderr });
  else skip(t, `cannot install ${requirements}`);
  return undefined;
}
