/** TCP proxies in front of real nodes, which delay, hold, drop or reset traffic by sender and receiver. */
import type { DelayedStream } from '../../cli/dev/proxy/delayed-stream.ts';
import type { DiallerOf } from '../../cli/dev/proxy/dialler.ts';
import { type LinkDelay, LinkProxy } from '../../cli/dev/proxy/link-proxy.ts';

/** Selects directions of traffic by the names of sender and receiver. */
export type Route = (from: string, to: string) => boolean;

/** Ends a fault. */
export type Heal = () => void;

interface Delay {
  readonly route: Route;
  readonly ms: number;
}

/** A point in the traffic of a route: the `count`th occurrence of `text`, or without it the `count`th chunk. */
export interface Trigger {
  readonly route: Route;
  readonly text?: string;
  readonly count: number;
}

type Observer = (from: string, to: string, chunk: Buffer) => void;

export class FaultProxy extends LinkProxy {
  /** Socket reads that {@link drop} has discarded. */
  droppedChunks = 0;
  readonly #delays: Set<Delay>;
  readonly #observers: Set<Observer>;

  /**
   * @param baseMs the delay without faults.
   * @param diallerOf for servers of another protocol.
   */
  constructor(baseMs: LinkDelay, diallerOf?: DiallerOf) {
    const delays = new Set<Delay>();
    const observers = new Set<Observer>();
    super((from, to, chunk) => {
      if (chunk !== undefined) for (const observe of observers) observe(from, to, chunk);
      return (
        baseMs(from, to) + Math.max(0, ...[...delays].map(({ route, ms }) => (route(from, to) ? ms : 0)))
      );
    }, diallerOf);
    this.#delays = delays;
    this.#observers = observers;
  }

  /**
   * Calls `action` before it forwards the trigger's chunk, so a fault that the action begins affects that chunk.
   * @returns a function that cancels the action.
   */
  when({ route, text, count }: Trigger, action: () => void): () => void {
    let left = count;
    const cancel = () => this.#observers.delete(observe);
    const observe: Observer = (from, to, chunk) => {
      if (!route(from, to)) return;
      left -= text === undefined ? 1 : chunk.toString('latin1').split(text).length - 1;
      if (left > 0) return;
      cancel();
      action();
    };
    this.#observers.add(observe);
    return cancel;
  }

  /** Adds latency to current and future connections. */
  delay(route: Route, ms: number): Heal {
    const delay = { route, ms };
    this.#delays.add(delay);
    return () => this.#delays.delete(delay);
  }

  /** Buffers the traffic of current connections until healed, even after the sender has closed. New connections work. */
  hold(route: Route): Heal {
    const streams = this.#select(route);
    for (const stream of streams) stream.hold();
    return () => {
      for (const stream of streams) stream.release();
    };
  }

  /** Discards the traffic of current connections. Healing resets them. */
  drop(route: Route): Heal {
    const streams = this.#select(route);
    for (const stream of streams) stream.divert(() => this.droppedChunks++);
    return () => {
      for (const stream of streams) stream.reset();
    };
  }

  /** Ends current connections at once. Buffered bytes are lost. */
  reset(route: Route): void {
    for (const stream of this.#select(route)) stream.reset();
  }

  #select(route: Route): DelayedStream[] {
    return this.streams.filter(({ from, to }) => route(from, to));
  }
}
