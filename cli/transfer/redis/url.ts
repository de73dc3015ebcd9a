/**
 * Parses the URL of a Redis server: `redis[s]://[USER][:PASSWORD@]HOST[:PORT][/DATABASE]`. No error quotes any part of it,
 * because in a malformed URL the password can be anywhere.
 */
import { percentDecoded } from '../../../src/client/options/url.ts';
import { UsageError } from '../../usage-error.ts';
import type { Role } from './pipeline.ts';

export interface RedisUrl {
  /** As `host:port`. */
  readonly address: string;
  readonly isTls: boolean;
  /** What precedes the `@`, split at its first colon: nothing, one word, or a user and a password. */
  readonly credentials: readonly Uint8Array[];
  /** Undefined for all databases. */
  readonly database: number | undefined;
}

const PORT_DEFAULT = 6379;
/** The credentials end at the last `@`, so only `%`, and a `:` in the user name, have to be escaped. */
const URL_PATTERN =
  /^(?:redis|valkey)(?<secure>s?):\/\/(?:(?<credentials>.*)@)?(?<host>[^@/?#]*)(?<path>[^@]*)$/is;
const HOST_PATTERN = /^(?<name>\[[0-9a-f:.]+\]|[\w.-]+)(?::(?<port>\d{1,5}))?$/i;

/** Whether the text is meant as a Redis URL, valid or not. */
export function isRedisUrl(text: string): boolean {
  return /^\s*(redis|valkey)[\w+-]*:\//i.test(text);
}

/** @throws UsageError */
export function parseRedisUrl(text: string, role: Role = 'source'): RedisUrl {
  const { secure, credentials, host = '', path = '' } = URL_PATTERN.exec(text.trim())?.groups ?? {};
  if (secure === undefined) throw malformed(role, 'it must start with redis:// or rediss://');
  // With an `@` in it, the rest of such a password would be taken for the host.
  if (/[?&]password=/i.test(text)) throw malformed(role, 'the password must come before the host');
  const { name, port = PORT_DEFAULT } = HOST_PATTERN.exec(host)?.groups ?? {};
  if (name === undefined || Number(port) < 1 || Number(port) > 65_535)
    throw malformed(role, 'the host is not HOST or HOST:PORT');
  if (!/^(\/\d{0,9})?$/.test(path)) throw malformed(role, 'only a database number may follow the host');
  return {
    address: `${name}:${port}`,
    isTls: secure !== '',
    credentials: credentials ? credentials.split(/:(.*)/s, 2).map((word) => decoded(role, word)) : [],
    database: path.length > 1 ? Number(path.slice(1)) : undefined,
  };
}

function decoded(role: Role, text: string): Uint8Array {
  try {
    return percentDecoded(text);
  } catch {
    throw malformed(role, 'a % in the user name or password must be written as %25');
  }
}

function malformed(role: Role, cause: string): UsageError {
  return new UsageError(`invalid ${role} URL: ${cause}`, {
    advice: 'expected redis://USER:PASSWORD@HOST:PORT/DATABASE, where all but the host is optional',
  });
}
