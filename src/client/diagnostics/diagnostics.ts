/** Builds and publishes the messages of one client. While a channel has no subscribers, it allocates nothing for it. */
import { userKey } from '../../base/databases.ts';
import { KvError } from '../../base/errors.ts';
import type { Channel, DiagnosticChannels, RunInContext, TracingChannel } from '../../ports/diagnostics.ts';
import { BLOCK } from '../../wire/message-type.ts';
import type { ClientNode, ConnectionObserver, ConnectionState } from '../transport/client-node.ts';
import { requestName } from '../transport/errors.ts';
import type { Request } from '../transport/request.ts';
import type { Settings } from '../transport/settings.ts';
import type { CallError, CallMessage, ConflictMessage, ConnectionMessage, RetryMessage } from './messages.ts';

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export class Diagnostics implements ConnectionObserver {
  readonly #channels: DiagnosticChannels;
  readonly #settings: Settings;
  readonly #calls: TracingChannel;
  readonly #retries: Channel;
  readonly #conflicts: Channel;
  readonly #connections: Channel;
  /** A retry begins in the callback of a socket or timer, whose async context belongs to some other caller. */
  readonly #contexts = new WeakMap<Request, RunInContext>();

  constructor(channels: DiagnosticChannels, settings: Settings) {
    this.#channels = channels;
    this.#settings = settings;
    this.#calls = channels.tracingChannel('quoral:call');
    this.#retries = channels.channel('quoral:retry');
    this.#conflicts = channels.channel('quoral:conflict');
    this.#connections = channels.channel('quoral:connection');
  }

  get isTracing(): boolean {
    return this.#calls.hasSubscribers;
  }

  /**
   * Runs `call` as one trace. Node's `tracePromise` does the same, but would publish the result and the original error.
   * @param key not validated yet.
   */
  trace<T>(method: string, key: unknown, call: () => Promise<T>): Promise<T> {
    if (!this.isTracing) return call();
    const { start, end, error: failed, asyncStart, asyncEnd } = this.#calls;
    const message: CallMessage = { method, ...this.#keyFields(key) };
    return start.runStores(message, async () => {
      try {
        // A synchronous error becomes a rejection, so that every trace has the same events.
        const running = Promise.try(call);
        end.publish(message);
        return await running;
      } catch (error) {
        failed.publish(Object.assign(message, { error: callErrorOf(error) }));
        throw error;
      } finally {
        asyncStart.publish(message);
        asyncEnd.publish(message);
      }
    });
  }

  /** Called in the async context of the request's caller. */
  onRequest(request: Request): void {
    if (this.#retries.hasSubscribers && (!request.background || request.type === BLOCK))
      this.#contexts.set(request, this.#channels.captureContext());
  }

  onRetry(request: Request, { code }: KvError, attempt: number, address: string | undefined): void {
    if (!this.#retries.hasSubscribers) return;
    const keyFields = this.#keyFields(userKey(request.key));
    const message: RetryMessage = { request: requestName(request), ...keyFields, attempt, code, address };
    publishSoon(this.#retries, message, this.#contexts.get(request) ?? this.#channels.runInBackground);
  }

  /** Called in the async context of the caller. */
  onConflict(method: ConflictMessage['method'], key: Uint8Array, conflicts: number): void {
    if (!this.#conflicts.hasSubscribers) return;
    const message: ConflictMessage = { method, ...this.#keyFields(key), conflicts };
    this.#conflicts.publish(message);
  }

  /** Updates of one key share their attempts, so each needs a listener that restores its caller's context. */
  conflictListener(key: Uint8Array): ((conflicts: number) => void) | undefined {
    if (!this.#conflicts.hasSubscribers) return undefined;
    const runInContext = this.#channels.captureContext();
    return (conflicts) => runInContext(() => this.onConflict('update', key, conflicts));
  }

  onConnection(state: ConnectionState, { address, name }: ClientNode, error?: KvError): void {
    if (!this.#connections.hasSubscribers) return;
    const message: ConnectionMessage = { state, address, node: name, ...(error && { code: error.code }) };
    publishSoon(this.#connections, message, this.#channels.runInBackground);
  }

  #keyFields(key: unknown): Pick<CallMessage, 'db' | 'key'> {
    const { db, traceKeys } = this.#settings;
    if (!traceKeys) return { db };
    const text = key instanceof Uint8Array ? decoder.decode(key) : key;
    return typeof text === 'string' && text !== '' ? { db, key: text } : { db };
  }
}

/** A subscriber may use the client, so it must not run in the middle of a change of the transport's state. */
function publishSoon(channel: Channel, message: object, runInContext: RunInContext): void {
  void Promise.resolve().then(() => runInContext(() => channel.publish(message)));
}

function callErrorOf(error: unknown): CallError {
  const { code, definite } = error instanceof KvError ? error : { code: 'OTHER' as const, definite: false };
  return Object.assign(new Error(code), { code, definite });
}
