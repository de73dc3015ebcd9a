/**
 * Runs a node as a child process that cannot outlive its parent. However the parent exits, the IPC channel closes, and
 * the child then shuts down.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { MEMORY_FLAGS } from '../../src/os/memory-settings.ts';

/** The flag that makes kvd stop when the channel to its parent closes. */
export const EXIT_WITH_PARENT_FLAG = '--exit-with-parent';

export interface ChildExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  /** Set if the process could not be spawned. */
  readonly problem?: string;
}

export interface ChildNode {
  /** Undefined if the process could not be spawned. */
  readonly pid: number | undefined;
  /** Resolves when the process has exited. */
  readonly exited: Promise<ChildExit>;
  /** Does nothing after the process has exited, so a reused pid is never signalled. */
  kill(signal: 'SIGTERM' | 'SIGKILL'): void;
}

export interface ChildListeners {
  /** Called for each line of standard output. */
  readonly onOutput: (line: string) => void;
  /** Called for each line of standard error. */
  readonly onLog: (line: string) => void;
}

export type SpawnNode = (args: readonly string[], listeners: ChildListeners) => ChildNode;

/** Variables that a child must not inherit, because its command line sets its identity and join address. */
const OWN_VARIABLES = ['QUORAL_NAME', 'QUORAL_LISTEN', 'QUORAL_DATA', 'QUORAL_JOIN', 'QUORAL_CONFIG'];

/** Starts children that run the program `entry`. */
export function nodeSpawner(entry: string, env: NodeJS.ProcessEnv): SpawnNode {
  const inherited = Object.entries(env).filter(([name]) => !OWN_VARIABLES.includes(name));
  // `kvd dev` bootstraps a cluster only when no node has data, so the wait is unnecessary. A flag would appear in the
  // printed restart command.
  const childEnv = { QUORAL_FOUNDER_WAIT: '0', ...Object.fromEntries(inherited) };
  return (args, listeners) => {
    // Node.js options given to `kvd dev` are meant for the nodes. A child has a channel, so it cannot start itself again with its own.
    const flags = [...process.execArgv, ...MEMORY_FLAGS];
    const child = spawn(process.execPath, [...flags, entry, ...args, EXIT_WITH_PARENT_FLAG], {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      env: childEnv,
    });
    return new SpawnedNode(child, listeners);
  };
}

class SpawnedNode implements ChildNode {
  readonly pid: number | undefined;
  readonly exited: Promise<ChildExit>;
  readonly #child: ChildProcess;

  constructor(child: ChildProcess, { onOutput, onLog }: ChildListeners) {
    this.#child = child;
    this.pid = child.pid;
    if (child.stdout !== null) createInterface({ input: child.stdout }).on('line', onOutput);
    if (child.stderr !== null) createInterface({ input: child.stderr }).on('line', onLog);
    this.exited = new Promise((resolve) => {
      child.once('error', (error) => resolve({ code: null, signal: null, problem: error.message }));
      // On 'exit', the last lines may still be in the pipes.
      child.once('close', (code, signal) => resolve({ code, signal }));
    });
  }

  kill(signal: 'SIGTERM' | 'SIGKILL'): void {
    this.#child.kill(signal);
  }
}
