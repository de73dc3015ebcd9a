/** The machine and the command line, which every result records. */
import { cpus, totalmem } from 'node:os';
import { redacted } from '../../cli/secret-words.ts';
import type { Shell } from './shell.ts';

export interface Environment {
  readonly date: string;
  readonly node: string;
  readonly platform: string;
  readonly cpuModel: string;
  readonly cpus: number;
  readonly memoryBytes: number;
  /** The command line. */
  readonly arguments: readonly string[];
}

export function currentEnvironment(args: readonly string[], shell: Shell): Environment {
  const cores = cpus();
  return {
    date: new Date(shell.clock.wallMs()).toISOString(),
    node: process.version,
    platform: `${process.platform} ${process.arch}`,
    cpuModel: cores[0]?.model ?? 'unknown',
    cpus: cores.length,
    memoryBytes: totalmem(),
    arguments: args.map(redacted),
  };
}

export function environmentLine(env: Environment): string {
  return `node ${env.node}, ${env.platform}, ${env.cpus} × ${env.cpuModel}, ${env.date}`;
}
