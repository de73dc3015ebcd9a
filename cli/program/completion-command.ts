/** Defines the `completion` command. */
import { Argument, type Command } from '../command-line.ts';
import { completeLine, completionScript, lineOption, SHELLS, type Shell } from '../commands/completion.ts';
import { UsageError } from '../usage-error.ts';
import type { ActionMaker } from './action.ts';

const HELP = `
Add one of these lines to your shell's startup file:
  source <(kvcli completion bash)       # ~/.bashrc
  source <(kvcli completion zsh)        # ~/.zshrc, after compinit
  kvcli completion fish | source        # ~/.config/fish/config.fish`;

export function addCompletionCommand(program: Command, action: ActionMaker): void {
  program
    .command('completion')
    .addArgument(new Argument('[shell]', 'shell to generate the script for').choices(SHELLS))
    .description('print a completion script for bash, zsh or fish')
    .addOption(lineOption())
    .addHelpText('after', HELP)
    .action(
      action<{ line?: string }>('reads', async (session, [shell], { line }) => {
        if (line !== undefined) return completeLine(session, program, line);
        if (shell !== undefined) return completionScript(session, shell as Shell);
        throw new UsageError(`specify a shell: ${SHELLS.join(', ')}`);
      }),
    );
}
