/**
 * Runs a node in a process that belongs to another program. The node leaves that program's standard error and garbage
 * collector alone, and once it has stopped, for whatever reason, none of its timers or sockets remain.
 */
import { jsonLog } from '../os/console-log.ts';
import { HandleScope } from '../os/handle-scope.ts';
import { observedMemory } from '../os/process-memory.ts';
import { type InspectableServer, type ServeOptions, type ServerProcess, serve } from './serve.ts';

export interface EmbeddingProgram {
  /** Receives each log line, as JSON. */
  onLogLine(line: string): void;
  onStorageOpen(): void;
  /** See {@link ServerProcess.onListening}. The promise must settle when `signal` is aborted. */
  onListening(address: string): Promise<void>;
  /** Cancels the start. It takes effect once storage is open, and has none once the node serves. */
  readonly signal: AbortSignal;
}

/** @throws what {@link serve} throws, or the reason of the program's signal. */
export async function serveEmbedded(
  options: ServeOptions,
  { onLogLine, onStorageOpen, onListening, signal }: EmbeddingProgram,
): Promise<InspectableServer> {
  const scope = new HandleScope();
  let cancel = (): void => {};
  // Deferred, because a node must not be stopped between the end of `onListening` and its next step.
  const onAbort = () => scope.defer(cancel);
  signal.addEventListener('abort', onAbort);
  const world: ServerProcess = {
    clock: scope,
    log: jsonLog(options.name, options.logLevel, { write: onLogLine }),
    memory: observedMemory(),
    onSocket: (socket) => scope.addSocket(socket),
    onStorageOpen,
    onListening: async (address, stop) => {
      signal.throwIfAborted();
      await onListening(address);
      signal.throwIfAborted();
      cancel = stop;
    },
  };
  try {
    const server = await serve(options, world);
    if (signal.aborted) {
      await server.stop();
      throw signal.reason;
    }
    return {
      ...server,
      stopped: server.stopped.finally(() => scope.close()),
      stop: () => server.stop().finally(() => scope.close()),
    };
  } catch (error) {
    await scope.close();
    throw signal.aborted ? signal.reason : error;
  } finally {
    signal.removeEventListener('abort', onAbort);
  }
}
