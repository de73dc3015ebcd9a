/** For each language: how to download an application's libraries, and how to compile and start it. */
import { readdir } from 'node:fs/promises';
import type { Test } from 'tap';
import { pythonInstallArguments } from '../clients/python.ts';
import { Tool, type ToolName } from '../clients/tools.ts';

const STEP_MS_MAX = 900_000;
const SMALL_JVM = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'];

export interface Toolchain {
  readonly tools: readonly ToolName[];
  /** The file that pins the versions. Without one, the libraries are the system's. */
  readonly manifest?: string;
  /** A source file that the language's applications share. */
  readonly helper?: string;
  /** Downloads the libraries of the manifest in `cwd`. The other steps run in a subfolder. */
  download?(t: Test, cwd: string): Promise<void>;
  compile?(t: Test, cwd: string): Promise<void>;
  start(t: Test, cwd: string, addresses: readonly string[]): Tool;
}

async function succeeds(step: Tool): Promise<void> {
  const { code, stdout, stderr } = await step.result(STEP_MS_MAX);
  if (code !== 0) throw new Error(`the installation failed:\n${stdout}${stderr}`);
}

export const JAVA: Toolchain = {
  tools: ['mvn', 'javac', 'java'],
  manifest: 'pom.xml',
  helper: 'Checks.java',
  download(t, cwd) {
    const goal = 'org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies';
    const env = { MAVEN_OPTS: [...SMALL_JVM, process.env.MAVEN_OPTS ?? ''].join(' ') };
    return succeeds(new Tool(t, 'mvn', ['-q', '-B', goal, '-DoutputDirectory=lib'], { cwd, env }));
  },
  async compile(t, cwd) {
    const sources = (await readdir(cwd)).filter((name) => name.endsWith('.java'));
    const args = [...SMALL_JVM.map((flag) => `-J${flag}`), '-parameters', '-proc:none', '-cp', '../lib/*'];
    await succeeds(new Tool(t, 'javac', [...args, '-d', '.', ...sources], { cwd }));
  },
  start: (t, cwd, addresses) =>
    new Tool(t, 'java', [...SMALL_JVM, '-cp', '.:../lib/*', 'applications.Main', ...addresses], { cwd }),
};

export const PYTHON: Toolchain = {
  tools: ['python3'],
  manifest: 'requirements.txt',
  helper: 'checks.py',
  download: (t, cwd) =>
    succeeds(new Tool(t, 'python3', pythonInstallArguments(cwd, ['-r', 'requirements.txt']), { cwd })),
  start: (t, cwd, addresses) =>
    new Tool(t, 'python3', ['main.py', ...addresses], { cwd, env: { PYTHONPATH: '../packages' } }),
};

export const NODE: Toolchain = {
  tools: ['npm', 'node'],
  manifest: 'package.json',
  download: (t, cwd) =>
    succeeds(new Tool(t, 'npm', ['install', '--prefix', cwd, '--ignore-scripts', '--no-audit'], { cwd })),
  start: (t, cwd, addresses) => new Tool(t, 'node', ['main.js', ...addresses], { cwd }),
};

export const PHP: Toolchain = {
  tools: ['php'],
  start: (t, cwd, addresses) => new Tool(t, 'php', ['main.php', ...addresses], { cwd }),
};

export const RUBY: Toolchain = {
  tools: ['ruby'],
  start: (t, cwd, addresses) => new Tool(t, 'ruby', ['main.rb', ...addresses], { cwd }),
};

export const GO: Toolchain = {
  tools: ['go'],
  manifest: 'go.mod',
  download: (t, cwd) => succeeds(new Tool(t, 'go', ['mod', 'download'], { cwd })),
  compile: (t, cwd) => succeeds(new Tool(t, 'go', ['build', '-mod=mod', '-o', 'main'], { cwd })),
  // Not `go run`, whose child would survive a kill.
  start: (t, cwd, addresses) => new Tool(t, './main', addresses, { cwd }),
};
