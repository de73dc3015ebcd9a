/** Builds the HELP subcommand of a container command. */
import type { Command, CommandGroup } from '../catalog/command.js';

/** @param entries the syntax of each subcommand, such as `ENCODING <key>`, and its description. */
export function helpCommand(
  container: string,
  group: CommandGroup,
  since: string,
  entries: readonly (readonly [syntax: string, summary: string])[],
): Command {
  const lines = [
    `${container.toUpperCase()} <subcommand> [argument ...]. Subcommands are:`,
    ...entries.flatMap(([syntax, summary]) => [syntax, `    ${summary}`]),
    'HELP',
    '    Print this help.',
  ];
  return {
    name: 'help',
    arity: 2,
    flags: ['loading', 'stale'],
    group,
    summary: `Describes the subcommands of ${container.toUpperCase()}.`,
    since,
    complexity: 'O(1)',
    order: 'immediate',
    begin: (context) =>
      context.reply((reply) => {
        reply.array(lines.length);
        for (const line of lines) reply.status(line);
      }),
  };
}
