/** A suite declares its options, its run and its report. This file turns that into a subcommand. */
import { environmentLine } from './environment.ts';
import type { Host } from './host.ts';
import type { OptionGroups, Settings, Values } from './options.ts';
import { optionLines, parseOptions } from './options.ts';
import { HELP, JSON_FILE } from './shared-options.ts';

/** The version of the JSON that `--json` saves. */
export const RESULT_FORMAT = 1;

export interface CommandOutput {
  readonly lines: readonly string[];
  /** The value that `--json` saves. */
  readonly result?: object;
  /** A file, or `-` for standard output. */
  readonly json?: string | undefined;
  /** False makes the exit code 1. */
  readonly isComplete: boolean;
}

export interface Command {
  /** The words after `npm run bench --`. */
  readonly name: string;
  /** One line for the list of commands. */
  readonly summary: string;
  execute(args: readonly string[], host: Host): Promise<CommandOutput>;
}

export interface Suite<G, R> extends Omit<Command, 'execute'> {
  /** Default: `[options]`. */
  readonly usage?: string;
  /** The help text before the options, and the lines after them. */
  readonly about: string;
  readonly epilogue?: readonly string[];
  /** Without `--json` and `--help`, which every suite has. */
  readonly options: G;
  /** The suite stops nodes on purpose, so one that is down at the end does not fail the run. */
  readonly stopsNodes?: true;
  /** Returns the suite's fields of the saved result. The host stops the servers afterwards. */
  run(values: Values<G>, host: Host): Promise<R>;
  report(result: NoInfer<R>, settings: Settings<G>): string[];
  isComplete?(result: NoInfer<R>): boolean;
}

export function defineSuite<G extends OptionGroups, R extends object>(
  suite: Suite<G, R>,
): Suite<G, R> & Command {
  const { name, usage = '[options]', about, epilogue = [] } = suite;
  const options: G = { ...suite.options, Report: { json: JSON_FILE, help: HELP, ...suite.options.Report } };
  const help = [
    `Usage: npm run bench -- ${name} ${usage}`,
    '',
    about.trim(),
    ...optionLines(options),
    ...epilogue,
  ];

  async function execute(args: readonly string[], host: Host): Promise<CommandOutput> {
    const { given, values, settings } = parseOptions(options, args);
    if (HELP.read(given)) return { lines: help, isComplete: true };
    return host.scoped(async () => {
      const measured = await suite.run(values, host);
      const { environment } = host;
      return {
        lines: [environmentLine(environment), ...suite.report(measured, settings)],
        result: { format: RESULT_FORMAT, command: name, environment, settings, ...measured },
        json: JSON_FILE.read(given),
        isComplete: (suite.stopsNodes ?? host.areServersRunning) && (suite.isComplete?.(measured) ?? true),
      };
    });
  }
  return { ...suite, execute };
}
