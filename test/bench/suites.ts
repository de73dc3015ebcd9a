/** Reaches a suite's options, help and report without starting servers. */
import type { Host } from '../../bench/harness/host.ts';
import type { OptionGroups, Settings } from '../../bench/harness/options.ts';
import { parseOptions } from '../../bench/harness/options.ts';
import type { Command } from '../../bench/harness/suite.ts';

/** Help and usage errors must not start anything, so they need no host. */
export const NO_HOST = {} as Host;

export function valuesOf<G extends OptionGroups>(
  suite: { options: G },
  args: string | readonly string[] = '',
) {
  return parseOptions(suite.options, typeof args === 'string' ? args.split(' ').filter(Boolean) : args)
    .values;
}

export async function helpOf(command: Command): Promise<string> {
  return printed((await command.execute(['--help'], NO_HOST)).lines);
}

export function reportOf<G extends OptionGroups, R>(
  suite: { options: G; report(result: R, settings: Settings<G>): string[] },
  result: NoInfer<R>,
  ...args: string[]
): string {
  return printed(suite.report(result, parseOptions(suite.options, args).settings));
}

export function printed(lines: readonly string[]): string {
  return `${lines.join('\n')}\n`;
}
