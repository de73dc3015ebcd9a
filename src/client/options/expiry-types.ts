/**
 * Lets the compiler reject expiry options that are certain to fail. Options whose type leaves the choice open, such as a variable of
 * type `SetOptions`, still compile, and are checked at run time. A plain union of the valid forms would reject those too.
 *
 * `Ms` is inferred from the given `ttlMs` and `expiresAtMs`. It includes `undefined` unless all the given ones are certainly set.
 */

type InferMs<Ms> = { readonly ttlMs: Ms; readonly expiresAtMs: Ms } | object;
/** Infers `Value` only from a type such as `Record<string, number>`, because no option has a space in its name. */
type InferIndexed<Value> = { readonly [name: `${string} ${string}`]: Value } | object;

/** The same options, as a type that no caller has. The compiler infers nothing from an argument that equals a member of an intersection. */
type Distinct<Options> = Readonly<Options & { [Symbol.unscopables]?: unknown }>;

type OnlyTtl = { readonly expiresAtMs?: undefined };
type OnlyTime = { readonly ttlMs?: undefined };
type Either = (OnlyTtl & { readonly ttlMs: number }) | (OnlyTime & { readonly expiresAtMs: number });

/** `Options`, with at most one of `ttlMs` and `expiresAtMs`. */
export type AtMostOneExpiry<Options, Ms> = Options &
  InferMs<Ms> &
  (undefined extends Ms ? unknown : OnlyTtl | OnlyTime);

/** `Options`, with exactly one of `ttlMs` and `expiresAtMs`. A method gives `Ms` and `Indexed` the default `never`. */
export type OneExpiry<Options, Ms, Indexed> = Distinct<Options> &
  InferMs<Ms> &
  InferIndexed<Indexed> &
  (undefined extends Ms ? unknown : [Indexed] extends [never] ? Either : unknown);
