/**
 * Defines kvcli's commands and options, as shown by `--help`. Each action calls one function in `commands/`. The shell
 * and the prompt share this definition.
 */
import { type Command, createProgram } from './command-line.ts';
import { actionMaker, type RunCommand } from './program/action.ts';
import { addAtomicCommands } from './program/atomic-commands.ts';
import { addBackupCommand } from './program/backup-command.ts';
import { addChangeCommands, addDevCommands } from './program/change-commands.ts';
import { addClusterCommands } from './program/cluster-commands.ts';
import { addCompletionCommand } from './program/completion-command.ts';
import { addDataCommands } from './program/data-commands.ts';
import { addDeployCommand } from './program/deploy-command.ts';
import { addGlobalOptions } from './program/global-options.ts';
import { addLockCommand } from './program/lock-command.ts';
import { addRedisCommand } from './program/redis-command.ts';
import { addRestoreCommand } from './program/restore-command.ts';
import { addSecretCommand } from './program/secret-command.ts';
import { addTlsCommand } from './program/tls-command.ts';
import { addTransferCommands } from './program/transfer-commands.ts';
import { addUserCommands } from './program/user-commands.ts';

export interface ProgramOptions {
  readonly write: (text: string) => void;
  readonly run: RunCommand;
  /** The prompt has no -h, because it keeps its connection. */
  readonly mode: 'shell' | 'prompt';
}

const EPILOGUE = `
Without a command, kvcli starts an interactive prompt, or runs piped commands line by line.
Put -- before keys and values that start with a dash. With a Redis command, put options and -- before its name.

Exit codes: 0 success, 1 key not found or condition not met, 2 error. Errors go to standard error. A failed write
is marked (did not happen) or (may have happened).

Examples:
  kvcli set greeting hello --ttl 10m
  kvcli get greeting
  kvcli -h 10.0.0.5:7400,10.0.0.6:7400 status --all
  kvcli set photo - < photo.jpg && kvcli get photo > copy.jpg
  kvcli export data.ndjson && kvcli import data.ndjson
  kvcli backup shop.backup`;

export function buildProgram(options: ProgramOptions): Command {
  const description = 'Command-line client for a Quoral cluster.';
  const program = createProgram('kvcli', description, options.write);
  addGlobalOptions(program, options.mode);
  const action = actionMaker(options.run);
  addDataCommands(program, action);
  addAtomicCommands(program, action);
  if (options.mode === 'shell') addLockCommand(program, action);
  addBackupCommand(program, action);
  addTransferCommands(program, action);
  addRestoreCommand(program, action);
  addClusterCommands(program, action);
  addChangeCommands(program, action);
  addUserCommands(program, action);
  addSecretCommand(program, action);
  addTlsCommand(program, action);
  addDevCommands(program, action);
  addRedisCommand(program, action);
  if (options.mode === 'shell') addDeployCommand(program, action);
  if (options.mode === 'shell') addCompletionCommand(program, action);
  if (options.mode === 'shell') program.addHelpText('after', EPILOGUE);
  return program;
}
