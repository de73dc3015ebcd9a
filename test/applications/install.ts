/** Installs an application in a cache folder outside the repository. Its libraries stay there until their pinned versions change. */
import { cp, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import type { Test } from 'tap';
import { projectRoot } from '../support/project-root.ts';
import type { Toolchain } from './toolchains.ts';

const SOURCES = join(projectRoot(), 'test/applications');
const CACHE = resolve(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'quoral-applications');

/** Returns the folder of the program, ready to run. The libraries are in its parent. */
export async function install(t: Test, name: string, toolchain: Toolchain): Promise<string> {
  const libraries = join(CACHE, name);
  await download(t, name, toolchain, libraries);
  const folder = join(libraries, 'program');
  await rm(folder, { recursive: true, force: true });
  await cp(join(SOURCES, name), folder, { recursive: true });
  if (toolchain.helper !== undefined)
    await cp(join(SOURCES, toolchain.helper), join(folder, toolchain.helper));
  await toolchain.compile?.(t, folder);
  return folder;
}

async function download(t: Test, name: string, toolchain: Toolchain, libraries: string): Promise<void> {
  if (toolchain.manifest === undefined) return;
  const manifest = await readFile(join(SOURCES, name, toolchain.manifest), 'utf8');
  // Written last, so that an interrupted installation is repeated.
  const marker = join(libraries, 'installed');
  if ((await readFile(marker, 'utf8').catch(() => undefined)) !== manifest) {
    t.comment(`installing into ${libraries}`);
    await rm(libraries, { recursive: true, force: true });
    await mkdir(libraries, { recursive: true });
    await writeFile(join(libraries, toolchain.manifest), manifest);
    await toolchain.download?.(t, libraries);
    await writeFile(marker, manifest);
  }
}
