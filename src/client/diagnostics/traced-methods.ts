/**
 * Makes each call of a public method one trace. The methods are wrapped here, so that none has tracing code of its own.
 *
 * Some methods call others, as `getAndSet` calls `getAndSetBuffer`. Such an inner call has no trace. A synchronous one is
 * recognized by {@link isInnerCall}. Code that makes one later must use {@link untraced}.
 */
import type { Diagnostics } from './diagnostics.ts';

type Method<Self> = (this: Self, ...args: unknown[]) => Promise<unknown>;

export interface TracedMethods<Self> {
  readonly names: readonly string[];
  /** Precedes the name in messages. */
  readonly prefix?: string;
  readonly diagnosticsOf: (self: Self) => Diagnostics | undefined;
  readonly keyOf?: (self: Self, firstArgument: unknown) => unknown;
  /** The methods may run the application's code before they return, and its calls need traces of their own. */
  readonly runsCallbacks?: true;
  /** The methods take any number of arguments. Others take at most five. */
  readonly isVariadic?: true;
}

let isInnerCall = false;

export const firstArgument = (_self: unknown, first: unknown): unknown => first;

/** Replaces methods of a class, which may be inherited, with ones that publish a trace while there are subscribers. */
export function traceMethods<Self extends object>(prototype: Self, methods: TracedMethods<Self>): void {
  for (const name of methods.names) {
    const wrapper = tracedMethod(Reflect.get(prototype, name) as Method<Self>, name, methods);
    Object.defineProperty(wrapper, 'name', { value: name });
    Object.defineProperty(prototype, name, { value: wrapper, writable: true, configurable: true });
  }
}

/** Returns a function whose synchronous calls of public methods are not traced. */
export function untraced<Args extends unknown[], T>(call: (...args: Args) => T): (...args: Args) => T {
  return (...args) => {
    const wasInnerCall = isInnerCall;
    isInnerCall = true;
    try {
      return call(...args);
    } finally {
      isInnerCall = wasInnerCall;
    }
  };
}

function tracedMethod<Self>(method: Method<Self>, name: string, methods: TracedMethods<Self>): Method<Self> {
  const { prefix = '', diagnosticsOf, keyOf, runsCallbacks, isVariadic } = methods;
  const isTraced = (self: Self) => diagnosticsOf(self)?.isTracing === true && !isInnerCall;
  const trace = (self: Self, args: unknown[]) => {
    const call = () => method.apply(self, args);
    const key = keyOf?.(self, args[0]);
    return diagnosticsOf(self)!.trace(prefix + name, key, runsCallbacks ? call : untraced(call));
  };
  if (isVariadic)
    return function (...args) {
      return isTraced(this) ? trace(this, args) : method.apply(this, args);
    };
  // A rest parameter would allocate an array for every call, also without subscribers.
  return function (a, b, c, d, e) {
    return isTraced(this) ? trace(this, [a, b, c, d, e]) : method.call(this, a, b, c, d, e);
  };
}
