/** Dispatches a parsed command line to a function in `commands/`. */
import type { Command } from '../command-line.ts';
import type { EndpointFlags } from '../endpoint.ts';
import type { Effect } from '../output/error-view.ts';
import type { ExitCode, Session, Settings } from '../session.ts';
import { endpointFlagsOf, type GlobalOptions, settingsOf } from './global-options.ts';

/** A parsed command line. `settings` are the global options; `endpoint` is -h with the login and TLS options. */
export interface Chosen {
  /** With its group, as in `user add`. */
  readonly name: string;
  readonly words: readonly string[];
  /** The command's own options. */
  readonly options: Readonly<Record<string, unknown>>;
  readonly settings: Settings;
  readonly endpoint: EndpointFlags;
  readonly effect: Effect;
  readonly command: (session: Session) => Promise<ExitCode>;
}

export type RunCommand = (chosen: Chosen) => Promise<void>;

/**
 * Builds a commander action that passes the parsed arguments and options to a command. The effect may depend on the
 * options.
 */
export type ActionMaker = <O>(
  effect: Effect | ((options: O) => Effect),
  command: (session: Session, words: string[], options: O) => Promise<ExitCode>,
) => (...parsed: unknown[]) => Promise<void>;

export function actionMaker(run: RunCommand): ActionMaker {
  return (effect, command) =>
    async (...parsed) => {
      // commander passes the arguments, then the command's options, then the command.
      const chosen = parsed.pop() as Command;
      const options = parsed.pop() as never;
      const words = parsed.flat().filter((word): word is string => typeof word === 'string');
      const global = chosen.optsWithGlobals<GlobalOptions>();
      await run({
        name: chosen.parent?.parent ? `${chosen.parent.name()} ${chosen.name()}` : chosen.name(),
        words,
        options,
        settings: settingsOf(global),
        endpoint: endpointFlagsOf(global),
        effect: typeof effect === 'string' ? effect : effect(options),
        command: (session) => command(session, words, options),
      });
    };
}
