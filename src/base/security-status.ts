/** How far a node is secured. */

/** `open`: the node has no credentials. `optional`: it has, but also accepts callers without. */
export type AuthMode = 'open' | 'optional' | 'required';

export function authMode(credentials: readonly unknown[], isOptional: boolean): AuthMode {
  if (credentials.length === 0) return 'open';
  return isOptional ? 'optional' : 'required';
}
