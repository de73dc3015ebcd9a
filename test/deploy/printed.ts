/** Prints the files of `kvcli deploy`, and reads them as their own programs would. */
import { parse, parseAllDocuments } from 'yaml';
import { kvcli } from '../cli/kvcli-run.ts';

export type Environment = Record<string, string>;

/** How one node is started. */
export interface Launch {
  readonly args: readonly string[];
  readonly env: Environment;
}

export interface Pod {
  readonly affinity: { readonly podAntiAffinity: object };
  readonly containers: readonly {
    readonly readinessProbe: { httpGet: { path: string }; periodSeconds: number; failureThreshold: number };
    readonly env: readonly {
      name: string;
      value?: string;
      valueFrom?: { fieldRef: { fieldPath: string } };
    }[];
  }[];
}

export interface Manifest {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace: string };
  readonly spec: { readonly replicas: number; readonly template: { readonly spec: Pod } };
}

export interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly annotations: { readonly summary: string };
}

export interface Panel {
  readonly gridPos: { x: number; y: number; w: number; h: number };
  readonly targets?: readonly { expr: string; legendFormat: string }[];
}

export async function printed(...args: string[]): Promise<string> {
  const { exitCode, output } = await kvcli(['deploy', ...args]);
  if (exitCode !== 0) throw new Error(output.notes.join('\n'));
  return output.text;
}

/** The commands in the comment at the top of a file, as a script. */
export function setupScript(file: string): string {
  const header = file.slice(0, file.indexOf('\n\n'));
  return [...header.matchAll(/^# {3}(.*)$/gm)].map(([, line]) => line).join('\n');
}

/** The commands that follow the comment line with this beginning, as a script. */
export function commandsAfter(file: string, sentence: string): string {
  const [, lines] = new RegExp(`^ *# ${sentence}.*\\n((?: *# {3}.*\\n)+)`, 'm').exec(file)!;
  return lines!.replace(/^ *# {3}/gm, '');
}

/** The instructions of a Dockerfile. */
export function dockerSteps(dockerfile: string): { instruction: string; rest: string }[] {
  const lines = dockerfile.replace(/\s*\\\n\s*/g, ' ').matchAll(/^([A-Z]+) (.*)$/gm);
  return [...lines].map(([, instruction, rest]) => ({ instruction: instruction!, rest: rest! }));
}

export function imageEnvironment(dockerfile: string): Environment {
  const steps = dockerSteps(dockerfile).filter(({ instruction }) => instruction === 'ENV');
  return assignments(steps.flatMap(({ rest }) => rest.split(' ')));
}

export function composeLaunches(file: string, dockerfile: string): Launch[] {
  const services: Record<string, { environment: Environment }> = parse(file, { merge: true }).services;
  return Object.values(services).map(({ environment }) => ({
    args: [],
    env: { ...imageEnvironment(dockerfile), ...environment },
  }));
}

/** Kubernetes reads YAML 1.1, in which `no` is a boolean. */
export function manifestsOf(file: string): Manifest[] {
  return parseAllDocuments(file, { version: '1.1' }).map((document) => document.toJS());
}

export function statefulSetOf(file: string): Manifest {
  return manifestsOf(file).find(({ kind }) => kind === 'StatefulSet')!;
}

export function kubernetesLaunches(file: string, dockerfile: string): Launch[] {
  const { metadata, spec } = statefulSetOf(file);
  return Array.from({ length: spec.replicas }, (_, i) => {
    const fields: Environment = { 'metadata.name': `${metadata.name}-${i}` };
    const env: Environment = {};
    // `$(NAME)` stands for a variable that is defined earlier in the list.
    for (const { name, value, valueFrom } of spec.template.spec.containers[0]!.env)
      env[name] =
        value?.replace(/\$\((\w+)\)/g, (all, other) => env[other] ?? all) ??
        fields[valueFrom!.fieldRef.fieldPath]!;
    return { args: [], env: { ...imageEnvironment(dockerfile), ...env } };
  });
}

/** The values of one setting of a unit. */
export function unitValues(unit: string, setting: string): string[] {
  const lines = unit.replace(/\s*\\\n\s*/g, ' ').matchAll(new RegExp(`^${setting}=(.*)$`, 'gm'));
  return [...lines].map(([, value]) => value!);
}

/** @param read returns the content of a file that the unit names. */
export function unitLaunch(unit: string, instance: string, read: (path: string) => string): Launch {
  const expand = (text: string) => text.replaceAll('%i', instance).replaceAll('%S', '/var/lib');
  // systemd passes on copies of the files, under the names before the colons.
  const loaded = new Map(
    unitValues(unit, 'LoadCredential').map((value) => value.split(':') as [string, string]),
  );
  const [, ...args] = expand(unitValues(unit, 'ExecStart')[0]!)
    .replace(/\$\{CREDENTIALS_DIRECTORY\}\/(\S+)/g, (all, name) => loaded.get(name) ?? all)
    .split(' ');
  const fromFiles = unitValues(unit, 'EnvironmentFile').flatMap((path) =>
    read(expand(path)).trim().split('\n'),
  );
  return { args, env: assignments([...unitValues(unit, 'Environment'), ...fromFiles]) };
}

export function rulesOf(file: string): Rule[] {
  return parse(file).groups[0].rules;
}

export function panelsOf(dashboard: string): Panel[] {
  return JSON.parse(dashboard).panels;
}

function assignments(words: readonly string[]): Environment {
  return Object.fromEntries(words.map((word) => word.split(/=(.*)/, 2)));
}
