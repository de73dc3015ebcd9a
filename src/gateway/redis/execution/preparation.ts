/**
 * Commands with a step that must happen exactly once, and may have to wait, such as fetching a script. EXEC takes these
 * steps in order before its transaction, which is synchronous and may run several times.
 */
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import type { Rest } from '../catalog/command.ts';
import { errorTextOf } from '../errors.ts';
import type { Command, CommandContext, Session } from './command-context.ts';

export type Prepared = Rest<CommandContext>;

/** `args` is valid only until it returns. What it throws becomes the command's reply. */
export type Prepare = (session: Session, args: RequestArguments) => Prepared | Promise<Prepared>;

/** The `prepare` and `begin` of such a command. */
export function preparing(step: Prepare): Required<Pick<Command, 'prepare' | 'begin'>> {
  const prepare = ({ session }: Pick<CommandContext, 'session'>, args: RequestArguments) => {
    try {
      const prepared = step(session, args);
      return typeof prepared === 'function' ? prepared : prepared.catch(failing);
    } catch (error) {
      return failing(error);
    }
  };
  return {
    prepare,
    begin(context, args) {
      const prepared = prepare(context, args);
      if (typeof prepared === 'function') prepared(context);
      else prepared.then((rest) => rest(context)).catch(context.session.faults.onFault);
    },
  };
}

function failing(error: unknown): Prepared {
  const errorText = errorTextOf(error);
  return Object.assign((context: CommandContext) => context.failWith(error), { errorText });
}
