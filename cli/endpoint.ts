/** Where kvcli connects to, and how. */
import { type Access, type AccessFlags, resolveAccess } from './access.js';
import { hostsFrom, urlFrom } from './hosts.js';

export interface EndpointFlags extends AccessFlags {
  readonly host: string | undefined;
}

export interface Endpoint {
  readonly hosts: readonly string[];
  /** Reads the files at the first call, so commands that contact no node do not need them. @throws UsageError */
  readonly access: () => Promise<Access>;
}

/** @throws UsageError */
export function endpointOf(
  flags: EndpointFlags,
  env: Readonly<Record<string, string | undefined>>,
): Endpoint {
  const url = urlFrom(flags.host, env.QUORAL_HOSTS);
  let access: Access | undefined;
  return {
    hosts: url?.addresses ?? hostsFrom(flags.host, env.QUORAL_HOSTS),
    access: async () => {
      access ??= await resolveAccess(flags, url, env);
      return access;
    },
  };
}
