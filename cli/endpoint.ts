/** Where kvcli connects to, and how. */
import { DATABASE_COUNT, parseDatabase } from '../src/base/databases.ts';
import { type Access, type AccessFlags, resolveAccess } from './access.ts';
import { hostsFrom, urlFrom } from './hosts.ts';
import { UsageError } from './usage-error.ts';

export interface EndpointFlags extends AccessFlags {
  readonly host: string | undefined;
  readonly db?: number | undefined;
}

export interface Endpoint {
  readonly hosts: readonly string[];
  /** The database that the user named, if any. */
  readonly db?: number | undefined;
  /** From `$QUORAL_ZONE`, which is also the zone of a node on the same machine. */
  readonly zone?: string | undefined;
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
    db: flags.db ?? url?.db ?? databaseFrom(env.QUORAL_DB),
    zone: env.QUORAL_ZONE,
    access: async () => {
      access ??= await resolveAccess(flags, url, env);
      return access;
    },
  };
}

function databaseFrom(variable: string | undefined): number | undefined {
  if (!variable) return undefined;
  const db = parseDatabase(variable);
  if (db === undefined) throw new UsageError(`$QUORAL_DB must be a number from 0 to ${DATABASE_COUNT - 1}`);
  return db;
}
