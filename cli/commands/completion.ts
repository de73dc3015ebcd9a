/** `completion SHELL`: prints a shell completion script. The script calls kvcli on each Tab to get the candidates. */
import { type Command, Option } from '../command-line.ts';
import { writeLine } from '../output/output.ts';
import { complete } from '../prompt/completer.ts';
import { grammarOf } from '../prompt/grammar.ts';
import { namesTree, redisCommands } from '../redis/command-docs.ts';
import { DONE, type ExitCode, type Session } from '../session.ts';

export const SHELLS = ['bash', 'zsh', 'fish'] as const;
export type Shell = (typeof SHELLS)[number];

const COMPLETE_COMMAND = 'kvcli completion --line';
const SCRIPTS: Record<Shell, string> = {
  bash: `_kvcli() {
  local IFS=$'\\n'
  COMPREPLY=($(${COMPLETE_COMMAND} "\${COMP_LINE:0:COMP_POINT}" 2>/dev/null))
}
complete -o default -F _kvcli kvcli`,
  zsh: `_kvcli() {
  local -a found
  found=("\${(@f)$(${COMPLETE_COMMAND} "\${(j: :)words[1,CURRENT-1]} $PREFIX" 2>/dev/null)}")
  compadd -a found
}
compdef _kvcli kvcli`,
  fish: `complete -c kvcli -f -a '(${COMPLETE_COMMAND} (commandline -cp | string collect) 2>/dev/null)'`,
};

/** Hidden from the help, because only the completion scripts use it. */
export function lineOption(): Option {
  return new Option('--line <line>').hideHelp();
}

export async function completionScript({ output }: Session, shell: Shell): Promise<ExitCode> {
  await writeLine(output, SCRIPTS[shell]);
  return DONE;
}

/** Prints the completions of the last word of `line`, one per line. */
export async function completeLine({ output }: Session, program: Command, line: string): Promise<ExitCode> {
  const names = /\sredis\s/.test(line) ? namesTree(await redisCommands()) : new Map();
  const [hits] = complete(withoutOptions(line, program), grammarOf(program, names));
  for (const hit of hits) await writeLine(output, hit.trimEnd());
  return DONE;
}

/** Strips the program name and the global options that precede the command. */
function withoutOptions(line: string, program: Command): string {
  const withValue = program.options.flatMap(({ required, short, long }) => (required ? [short, long] : []));
  let rest = line.replace(/^\s*\S+\s+/, '');
  for (;;) {
    const [option, name] = /^(-\S+)\s+/.exec(rest) ?? [];
    if (option === undefined) return rest;
    const afterOption = rest.slice(option.length);
    const value = withValue.includes(name) ? /^\S+\s+/.exec(afterOption)?.[0] : '';
    if (value === undefined) return rest;
    rest = afterOption.slice(value.length);
  }
}
