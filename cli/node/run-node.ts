/**
 * Runs one node until it is asked to stop or fails. Standard output carries one line, when it serves; logs and errors go
 * to standard error.
 */
import { type KvError, messageOf } from '../../src/base/errors.js';
import type { Clock, Timer } from '../../src/ports/clock.js';
import { type Output, writeLine } from '../output/output.js';
import { systemCode } from '../system-error.js';
import type { NodeOptions, RunningNode, Serve } from './server.js';
import { onStopSignals, type SignalSource } from './stop-signals.js';

export interface NodeProcess extends SignalSource {
  /** Ends the process without waiting for anything. */
  exit(code: number): void;
  /** When there is a parent to end with: tells once that it is gone. */
  onParentGone?(listener: () => void): void;
}

/** After this long without a cluster, a node says what may be the matter. */
const LONELY_MS = 10_000;
const EXIT_DONE = 0;
const EXIT_FAILED = 1;
/** It is a member of its cluster no more: starting it again is of no use. */
export const EXIT_REMOVED = 3;
/** How long a node without a parent may take to stop. */
const ORPHAN_STOP_MS = 4000;
/**
 * A terminal that closes, a log rotation's HUP and a typing error end no node, nor do they open Node's debugger, which USR1 does without a
 * listener.
 */
const IGNORED: readonly NodeJS.Signals[] = ['SIGHUP', 'SIGUSR1', 'SIGUSR2'];
/** As shells report a program that a signal ended. */
const SIGNAL_EXITS: Partial<Record<NodeJS.Signals, number>> = { SIGINT: 130, SIGTERM: 143 };

/** Resolves with the exit code. */
export async function runNode(
  options: NodeOptions,
  world: { serve: Serve; output: Output; clock: Clock; process: NodeProcess },
): Promise<number> {
  const { serve, output, clock } = world;
  const end = new StopRequest(world);
  const lonely = clock.setTimer(LONELY_MS, () => noteLonely(options, world));
  let node: RunningNode;
  try {
    node = await serve(options);
  } catch (error) {
    end.dispose();
    output.note(`kvd: ${startProblem(options, error)}`);
    return exitCodeAfter(error);
  } finally {
    clock.clearTimer(lonely);
  }
  await writeLine(output, `kvd: ${node.name} serves on ${node.address}`);
  end.isServing = true;
  try {
    const reason = await Promise.race([end.requested, node.stopped.then(() => 'ended' as const)]);
    if (reason === 'stop') await node.stop();
    return EXIT_DONE;
  } catch (error) {
    output.note(`kvd: ${node.name} stopped: ${describe(error)}`);
    return exitCodeAfter(error);
  } finally {
    // Not earlier: a second signal must still hurry a slow stop.
    end.dispose();
  }
}

/** Nodes that all wait for each other would do so for ever, and nothing else says why. */
function noteLonely(
  { name, join, listen }: NodeOptions,
  { output, process }: { output: Output; process: NodeProcess },
): void {
  // A parent looks after its nodes itself.
  if (join.length === 0 || process.onParentGone !== undefined) return;
  const others = join.filter((address) => address !== listen);
  const asked = others.length === 0 ? 'is told to join itself only' : `still waits for ${others.join(', ')}`;
  output.note(
    `kvd: ${name} ${asked}; if this is a new cluster, one node must found it: start that one, and only that one, without --join`,
  );
}

/** The wish to stop, from a signal or because the parent is gone. */
class StopRequest {
  readonly requested: Promise<'stop'>;
  /** Before it serves there is nothing to end in good order: every wish ends it at once. */
  isServing = false;
  readonly #clock: Clock;
  readonly #process: NodeProcess;
  readonly #stopListening: () => void;
  #request: (wish: 'stop') => void = () => {};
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
      onStop: (signal) => this.#onWish(exitCodeOf(signal)),
      onHurry: (signal) => process.exit(exitCodeOf(signal)),
    });
    // The terminal sends Ctrl-C to a child as well as to its parent, and the parent decides. Without a listener the
    // child would die of it.
    if (isChild) process.on('SIGINT', ignore);
    for (const signal of IGNORED) process.on(signal, ignore);
    process.onParentGone?.(() => this.#onParentGone());
  }

  dispose(): void {
    this.#stopListening();
    for (const signal of ['SIGINT', ...IGNORED] as const) this.#process.removeListener(signal, ignore);
    if (this.#deadline !== undefined) this.#clock.clearTimer(this.#deadline);
  }

  #onWish(exitCode: number): void {
    if (this.isServing) this.#request('stop');
    else this.#process.exit(exitCode);
  }

  /** Nobody is left who would kill a node that does not stop. */
  #onParentGone(): void {
    this.#deadline = this.#clock.setTimer(ORPHAN_STOP_MS, () => this.#process.exit(EXIT_FAILED));
    this.#onWish(EXIT_FAILED);
  }
}

function ignore(): void {}

function exitCodeOf(signal: NodeJS.Signals): number {
  return SIGNAL_EXITS[signal] ?? EXIT_FAILED;
}

/** Why the node could not start, and what to do about it, in one line. */
export function startProblem(options: NodeOptions, error: unknown): string {
  const code = systemCode(error);
  if (code === 'EADDRINUSE') {
    return `${options.listen} is taken by another program; stop that one, or choose another address with --listen`;
  }
  if (code === 'EADDRNOTAVAIL') {
    return `${options.listen} is not an address of this machine; choose another one with --listen`;
  }
  if (code === 'EACCES' || code === 'EPERM') {
    return `${options.name} may not use ${options.data} or ${options.listen}: ${describe(error)}`;
  }
  return `${options.name} cannot start: ${describe(error)}`;
}

/** By its name: the server is bundled by itself, with a class of its own. */
function isKvError(error: unknown): error is KvError {
  return error instanceof Error && error.name === 'KvError';
}

function describe(error: unknown): string {
  return isKvError(error) ? `${error.code}: ${error.message}` : messageOf(error);
}

function exitCodeAfter(error: unknown): number {
  return isKvError(error) && error.code === 'REMOVED' ? EXIT_REMOVED : EXIT_FAILED;
}
