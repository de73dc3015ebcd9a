/** Named channels on which a program reports what it does: the part of `node:diagnostics_channel` that the client uses. */

export interface Channel {
  readonly hasSubscribers: boolean;
  /** Never throws, even if a subscriber does. */
  publish(message: object): void;
}

/** The five channels that describe an asynchronous call. */
export interface TracingChannel {
  readonly hasSubscribers: boolean;
  readonly start: StoreChannel;
  readonly end: Channel;
  readonly asyncStart: Channel;
  readonly asyncEnd: Channel;
  readonly error: Channel;
}

export interface StoreChannel {
  /** Publishes the message, and runs `work` with the stores that subscribers have bound to the channel. */
  runStores<T>(message: object, work: () => T): T;
}

/** Runs a function in an async context that was captured earlier. */
export type RunInContext = (work: () => void) => void;

export interface DiagnosticChannels {
  channel(name: string): Channel;
  tracingChannel(name: string): TracingChannel;
  captureContext(): RunInContext;
  /** The context of work that belongs to no caller. */
  readonly runInBackground: RunInContext;
}
