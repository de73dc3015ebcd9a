/**
 * Sends one request over a temporary connection, for when there is no peer link: joining, startup checks and status
 * queries.
 */
import { definite, indefinite, type KvError } from '../base/errors.ts';
import { isUnknownAddress, UNKNOWN_ADDRESS } from '../membership/config/fork.ts';
import type { Clock } from '../ports/clock.ts';
import { type Address, LOOKUP_MS_MAX, type Network } from '../ports/network.ts';
import { type Body, decodeBody, writeBody } from '../wire/body.ts';
import { readError } from '../wire/error-message.ts';
import type { Frame } from '../wire/frame.ts';
import { FrameConnection } from '../wire/frame-connection.ts';
import { ERROR, RESULT, STATUS } from '../wire/message-type.ts';
import type { Flusher } from '../wire/outbox.ts';
import { DiallerLogin } from './dialler-login.ts';
import type { PeerAuth } from './peer-auth.ts';

const REQUEST_ID = 1;
const STATUS_TIMEOUT_MS = 1000;
/** A live node accepts a connection much sooner. Failing early lets the caller try another address. */
const CONNECT_MS_MAX = 3000;

export interface OneShotPorts {
  readonly clock: Clock;
  readonly network: Network;
  readonly flusher: Flusher;
  readonly auth: PeerAuth;
}

export interface OneShotRequest {
  readonly address: Address;
  /** The node that is expected there, if known. A peer login fails at any other. */
  readonly name?: string;
  readonly type: number;
  readonly body: Body;
  /** The timeout starts after the lookup of a host name. For requests that are not retried. */
  readonly waitsForLookup?: boolean;
}

/**
 * Sends a MessagePack request. Resolves with the RESULT; rejects with the ERROR or a connection failure.
 * @param timeoutMs starts again once connected, and at each reply of the peer login, because each step takes its own round trips.
 * @param onBegin receives a function that cancels the request.
 */
export function requestOnce(
  ports: OneShotPorts,
  { address, name = '', type, body, waitsForLookup = false }: OneShotRequest,
  timeoutMs: number,
  onBegin: (cancel: () => void) => void = () => {},
): Promise<Body> {
  if (isUnknownAddress(address)) return Promise.reject(definite('CONNECT_FAILED', UNKNOWN_ADDRESS));
  return new Promise((resolve, reject) => {
    let channel: FrameConnection | undefined;
    let login: DiallerLogin | undefined;
    let isSettled = false;
    let isLookingUp = false;
    const settle = (error: KvError | undefined, result?: Body): void => {
      isSettled = true;
      ports.clock.clearTimer(timer);
      channel?.connection.destroy();
      if (error !== undefined) reject(error);
      else resolve(result!);
    };
    const onTimeout = (): void => {
      const problem = isLookingUp
        ? `the DNS lookup for ${address} timed out`
        : `${address} did not respond in time`;
      settle(indefinite('TIMEOUT', problem));
    };
    let timer = ports.clock.setTimer(timeoutMs, onTimeout);
    const restartTimer = (ms: number): void => {
      ports.clock.clearTimer(timer);
      timer = ports.clock.setTimer(ms, onTimeout);
    };
    const onLookup = (isPending: boolean): void => {
      isLookingUp = isPending;
      if (waitsForLookup && !isSettled) restartTimer(isPending ? LOOKUP_MS_MAX : timeoutMs);
    };
    const attempt = new AbortController();
    onBegin(() => {
      if (!isSettled) settle(definite('CLOSED', 'the node is stopping'));
      attempt.abort();
    });
    const onFrame = (frame: Frame): void => {
      if (isSettled) return;
      if (login!.isPending) {
        restartTimer(timeoutMs);
        return login!.onFrame(frame);
      }
      if (frame.type === ERROR) return settle(readError(frame));
      const result = frame.type === RESULT ? decodeBody(frame.body()) : undefined;
      settle(
        result === undefined ? definite('PROTOCOL', `${address} sent an invalid response`) : undefined,
        result,
      );
    };
    const onClosed = (error?: Error): void =>
      settle(definite('CONNECT_FAILED', `${address}: ${error?.message ?? 'connection closed'}`, error));
    ports.network.connect(
      address,
      {
        onData: (bytes) => channel?.onData(bytes),
        onDrain: () => channel?.onDrain(),
        onClose: (error) => (channel === undefined ? onClosed(error) : channel.onClose(error)),
      },
      (connection) => {
        if (isSettled) return connection.destroy(); // Already timed out or cancelled.
        restartTimer(timeoutMs);
        channel = new FrameConnection(connection, ports.flusher, { onFrame, onClosed });
        const onReady = (): void => writeBody(channel!.outbox, type, REQUEST_ID, body);
        login = new DiallerLogin({
          auth: ports.auth,
          channel,
          to: name,
          purpose: type,
          onReady,
          onFailed: settle,
        });
        login.start();
      },
      {
        timeoutMs: Math.min(timeoutMs, CONNECT_MS_MAX),
        onLookup,
        signal: attempt.signal,
        ...(waitsForLookup && { lookupTimeoutMs: LOOKUP_MS_MAX }),
      },
    );
  });
}

/** Fetches the status of the node with this name at an address. Rejects if another node replies. */
export async function statusAt(
  ports: OneShotPorts,
  address: Address,
  name: string,
  body: Body = {},
): Promise<Body> {
  const status = await requestOnce(ports, { address, name, type: STATUS, body }, STATUS_TIMEOUT_MS);
  if (status.name === name) return status;
  throw definite('NOT_A_MEMBER', `that address belongs to ${String(status.name)}`);
}
