/** Defines `lock`. */
import { argument, type Command } from '../command-line.ts';
import { type LockCommandOptions, runLocked } from '../commands/lock.ts';
import { parseDurationMs } from '../text/duration.ts';
import type { ActionMaker } from './action.ts';

const EPILOGUE = `
The command gets the fencing token in $QUORAL_LOCK_TOKEN, and the signals that kvcli receives. kvcli exits with the
command's code, with 1 if the lock stays held, or with 2 if it is lost. A child that starts its own session, as with
setsid, is not stopped.

Example:
  kvcli lock nightly --no-wait -- ./report.sh --full`;

export function addLockCommand(program: Command, action: ActionMaker): void {
  const time = (what: string) => argument((text: string) => parseDurationMs(text, 's', what));
  program
    .command('lock <name> <command...>')
    .usage('[options] <name> -- <command...>')
    .description('run a command under a lock, and stop it if the lock is lost')
    .option('--ttl <time>', 'how long the lock outlasts its last renewal (default: 10s)', time('The TTL'))
    .option('--wait <time>', 'how long to wait for the lock (default: without limit)', time('The wait'))
    .option('--no-wait', 'exit at once if the lock is held')
    .option('--nohup', 'ignore SIGHUP, so that kvcli and the command outlive the terminal')
    .addHelpText('after', EPILOGUE)
    .action(action<LockCommandOptions>('reads', runLocked));
}
