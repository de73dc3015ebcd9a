/**
 * Runs one node until it is stopped or fails. Standard output gets a single line when the node starts serving; logs and
 * errors go to standard error.
 */
import { type KvError, messageOf } from '../../src/base/errors.ts';
import type { Clock, Timer } from '../../src/ports/clock.ts';
import { type Output, writeLine } from '../output/output.ts';
import { systemCode } from '../system-error.ts';
import type { NodeOptions, RunningNode, Serve } from './server.ts';
import { onStopSignals, type SignalSource } from './stop-signals.ts';

export interface NodeProcess extends SignalSource {
  /** Exits immediately. */
  exit(code: number): void;
  /** Present if the node must exit with its parent. Calls `listener` once when the parent has exited. */
  onParentGone?(listener: () => void): void;
}

/** A node that has not joined after this long prints a hint. */
const JOIN_HINT_MS = 10_000;
const EXIT_DONE = 0;
const EXIT_FAILED = 1;
/** The node was removed from the cluster, so a supervisor should not restart it. */
export const EXIT_REMOVED = 3;
/** The shutdown timeout after the parent has exited. */
const ORPHAN_STOP_MS = 4000;
/**
 * A closed terminal, a SIGHUP from log rotation or a mistyped signal must not stop a node. Without a listener, SIGUSR1
 * would also open the Node.js debugger.
 */
const IGNORED: readonly NodeJS.Signals[] = ['SIGHUP', 'SIGUSR1', 'SIGUSR2'];
/** The shell convention: 128 plus the signal number. */
const SIGNAL_EXITS: Partial<Record<NodeJS.Signals, number>> = { SIGINT: 130, SIGTERM: 143 };

/** Resolves with the exit code. */
export async function runNode(
  options: NodeOptions,
  world: { serve: Serve; output: Output; clock: Clock; process: NodeProcess },
): Promise<number> {
  const { serve, output, clock } = world;
  const end = new StopRequest(world);
  const joinHint = clock.setTimer(JOIN_HINT_MS, () => printJoinHint(options, world));
  let node: RunningNode;
  try {
    node = await serve(options);
  } catch (error) {
    end.dispose();
    output.note(`kvd: ${startProblem(options, error)}`);
    return exitCodeAfter(error);
  } finally {
    clock.clearTimer(joinHint);
  }
  await writeLine(output, `kvd: ${node.name} serves on ${node.address}`);
  end.isServing = true;
  try {
    const cause = await Promise.race([end.requested, node.stopped.then(() => undefined)]);
    if (cause !== undefined) await node.stop(cause);
    return EXIT_DONE;
  } catch (error) {
    output.note(`kvd: ${node.name} stopped: ${describe(error)}`);
    return exitCodeAfter(error);
  } finally {
    // Keep the handlers until now, so that a second signal can still cut a slow shutdown short.
    end.dispose();
  }
}

/**
 * If every node of a new cluster has `--join` but no `--bootstrap-expect`, they wait for each other forever. For any
 * other cause, starting one without `--join` would create a second cluster.
 */
function printJoinHint(
  { name, join, listen, bootstrapExpect }: NodeOptions,
  { output, process }: { output: Output; process: NodeProcess },
): void {
  // `kvd dev` reports on its own children.
  if (join.length === 0 || process.onParentGone !== undefined) return;
  if (bootstrapExpect > 0) {
    const rule = `a new cluster needs all of ${join.join(', ')}, and an existing one needs a reachable member`;
    output.note(
      `kvd: ${name} is still waiting: ${rule}; the log lines "waiting to form or join a cluster" (level info) have the reasons`,
    );
    return;
  }
  const others = join.filter((address) => address !== listen);
  const situation =
    others.length === 0 ? 'has only its own address in --join' : `is still waiting for ${others.join(', ')}`;
  output.note(
    `kvd: ${name} ${situation}; the log line "waiting to join" (level info) has the reason. To form a new cluster, list all its nodes in --join and give each of them --bootstrap-expect with their number`,
  );
}

/** A request to stop, caused by a signal or by the parent's exit. */
class StopRequest {
  /** Resolves with the cause. */
  readonly requested: Promise<string>;
  /** Until the node is serving there is nothing to shut down gracefully, so a stop request exits immediately. */
  isServing = false;
  readonly #clock: Clock;
  readonly #process: NodeProcess;
  readonly #stopListening: () => void;
  #request: (cause: string) => void = () => {};
  #deadline: Timer | undefined;

  constructor({ clock, process }: { clock: Clock; process: NodeProcess }) {
    this.#clock = clock;
    this.#process = process;
    this.requested = new Promise((resolve) => {
      this.#request = resolve;
    });
    const isChild = process.onParentGone !== undefined;
    this.#stopListening = onStopSignals({
      source: process,
      signals: isChild ? ['SIGTERM'] : ['SIGINT', 'SIGTERM'],
      clock,
      onStop: (signal) => this.#onStop(`it received ${signal}`, exitCodeOf(signal)),
      onForce: (signal) => process.exit(exitCodeOf(signal)),
    });
    // The terminal sends Ctrl-C to both parent and child, and the parent coordinates the shutdown. Without a listener,
    // the signal would kill the child.
    if (isChild) process.on('SIGINT', ignore);
    for (const signal of IGNORED) process.on(signal, ignore);
    process.onParentGone?.(() => this.#onParentGone());
  }

  dispose(): void {
    this.#stopListening();
    for (const signal of ['SIGINT', ...IGNORED] as const) this.#process.removeListener(signal, ignore);
    if (this.#deadline !== undefined) this.#clock.clearTimer(this.#deadline);
  }

  #onStop(cause: string, exitCode: number): void {
    if (this.isServing) this.#request(cause);
    else this.#process.exit(exitCode);
  }

  /** Sets a deadline, because no parent is left to kill a node whose shutdown hangs. */
  #onParentGone(): void {
    this.#deadline = this.#clock.setTimer(ORPHAN_STOP_MS, () => this.#process.exit(EXIT_FAILED));
    this.#onStop('its parent process has exited', EXIT_FAILED);
  }
}

function ignore(): void {}

function exitCodeOf(signal: NodeJS.Signals): number {
  return SIGNAL_EXITS[signal] ?? EXIT_FAILED;
}

/** A one-line explanation of a failed start, with the next step. */
export function startProblem(options: NodeOptions, error: unknown): string {
  const code = systemCode(error);
  if (code === 'EADDRINUSE') {
    return `${options.listen} is taken by another program; stop it, or choose another address with --listen`;
  }
  if (code === 'EADDRNOTAVAIL') {
    return `${options.listen} is not an address of this machine; choose another one with --listen`;
  }
  if (code === 'EACCES' || code === 'EPERM') {
    const advice = /\blisten\b/.test(describe(error))
      ? ''
      : '; if another user, such as root, has run a node there, correct the owner with chown -R';
    return `${options.name} has no permission to use ${options.data} or ${options.listen}: ${describe(error)}${advice}`;
  }
  return `${options.name} cannot start: ${describe(error)}`;
}

/** Checks the name, because the server bundle has its own copy of the class. */
function isKvError(error: unknown): error is KvError {
  return error instanceof Error && error.name === 'KvError';
}

function describe(error: unknown): string {
  return isKvError(error) ? `${error.code}: ${error.message}` : messageOf(error);
}

function exitCodeAfter(error: unknown): number {
  return isKvError(error) && error.code === 'REMOVED' ? EXIT_REMOVED : EXIT_FAILED;
}
