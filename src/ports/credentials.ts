/** A node's own credentials as a port. The values change when their files do, so read them at each use. */

export interface Credentials {
  /** The secrets that peers may prove. The node prefers the first. Empty if peers are not authenticated. */
  readonly clusterSecrets: readonly Uint8Array[];
  /** The passwords of the `default` user. Empty if clients need none. */
  readonly passwords: readonly Uint8Array[];
}

export const NO_CREDENTIALS: Credentials = { clusterSecrets: [], passwords: [] };
