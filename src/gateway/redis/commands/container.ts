/** Container commands, such as CLIENT, and their HELP. */
import type { Command } from '../execution/command-context.ts';

export type Subcommand = Pick<Command, 'name' | 'summary' | 'begin'> & Partial<Command>;

type Container = Pick<Command, 'name' | 'group' | 'summary' | 'since'> &
  Partial<Omit<Command, 'subcommands'>> & {
    /** The defaults of the subcommands, besides the container's group and version. */
    readonly shared?: Partial<Command>;
    readonly subcommands: readonly Subcommand[];
  };

export function containerCommand({ shared, subcommands, ...own }: Container): Command {
  const { group, since } = own;
  return {
    arity: -2,
    flags: [],
    complexity: 'depends on the subcommand',
    begin: () => {},
    ...own,
    subcommands: subcommands.map((subcommand) => ({ flags: [], group, since, ...shared, ...subcommand })),
  };
}

/** @param entries the syntax of each subcommand, such as `ENCODING <key>`, and its description. */
export function helpCommand(
  container: string,
  since: string,
  entries: readonly (readonly [syntax: string, summary: string])[],
): Subcommand {
  const lines = [
    `${container.toUpperCase()} <subcommand> [argument ...]. Subcommands are:`,
    ...entries.flatMap(([syntax, summary]) => [syntax, `    ${summary}`]),
    'HELP',
    '    Print this help.',
  ];
  return {
    name: 'help',
    flags: ['loading', 'stale'],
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
