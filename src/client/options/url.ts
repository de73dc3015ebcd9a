/**
 * Parses connection URLs: `quoral[s]://[USER][:PASSWORD]@HOST[:PORT],…[/DB]`. The standard URL parser accepts only one host.
 *
 * No error quotes any part of a URL, because in a malformed one the password can be anywhere.
 */
import { DATABASE_COUNT, parseDatabase } from '../../base/databases.ts';
import { definite, type KvError } from '../../base/errors.ts';

export const PORT_DEFAULT = 7400;

export interface ClusterUrl {
  /** As `host:port`. */
  readonly addresses: readonly string[];
  readonly isTls: boolean;
  readonly username: string | undefined;
  readonly password: Uint8Array | undefined;
  /** Absent if the URL has no path. */
  readonly db?: number;
}

/** The credentials end at the last `@`, so only `%`, and a `:` in the user name, have to be escaped. */
const URL_PATTERN =
  /^quoral(?<secure>s?):\/\/(?:(?<credentials>.*)@)?(?<hosts>[^@]*?)(?:\/(?<db>\d+))?\/?$/is;
const HOST_PATTERN = /^(?<host>\[[0-9a-f:.]+\]|[\w.-]+)(?::(?<port>\d{1,5}))?$/i;

/** Whether the text is meant as a URL, valid or not. Such text may hold a password, so it must never be shown. */
export function isUrlLike(text: string): boolean {
  return /[@/]/.test(text) || /^\s*quorals?:(?!\d+(,|$))/i.test(text);
}

/** @throws KvError `BAD_REQUEST` */
export function parseUrl(text: string): ClusterUrl {
  const parts = URL_PATTERN.exec(text.trim())?.groups;
  if (parts === undefined) throw malformed('it must start with quoral:// or quorals://');
  const [username = '', ...rest] = (parts.credentials ?? '').split(':');
  return {
    addresses: parts.hosts!.split(',').map(addressOf),
    isTls: parts.secure !== '',
    username: username === '' ? undefined : percentDecoded(username).toString(),
    password: rest.length === 0 ? undefined : percentDecoded(rest.join(':')),
    ...(parts.db === undefined ? {} : { db: databaseIn(parts.db) }),
  };
}

function databaseIn(path: string): number {
  const db = parseDatabase(path);
  if (db === undefined) throw malformed(`the database must be from 0 to ${DATABASE_COUNT - 1}`);
  return db;
}

function addressOf(text: string, index: number): string {
  if (/[/?#]/.test(text))
    throw malformed('it cannot have a query, a fragment, or a path other than a database number');
  const { host, port = PORT_DEFAULT } = HOST_PATTERN.exec(text.trim())?.groups ?? {};
  if (host === undefined || Number(port) > 65_535)
    throw malformed(`host ${index + 1} is not HOST or HOST:PORT`);
  return `${host}:${port}`;
}

/** @throws KvError `BAD_REQUEST` */
export function percentDecoded(text: string): Buffer {
  if (/%(?![0-9a-f]{2})/i.test(text))
    throw malformed('a % in the user name or password must be written as %25');
  // The captured hex digits are at the odd indexes.
  const pieces = text.split(/%([0-9a-f]{2})/i);
  return Buffer.concat(pieces.map((piece, i) => Buffer.from(piece, i % 2 === 1 ? 'hex' : 'utf8')));
}

function malformed(cause: string): KvError {
  return definite(
    'BAD_REQUEST',
    `invalid URL: ${cause}; expected quorals://USER:PASSWORD@HOST:PORT,HOST:PORT`,
  );
}
