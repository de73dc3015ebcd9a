/** The credentials that each new connection presents. They are held in a closure, so printing a client cannot show them. */
import { type BytesLike, toBytes } from '../../base/bytes.ts';
import { definite, type KvError } from '../../base/errors.ts';
import { inCallersContext } from '../context.ts';
import type { ConnectOptions } from '../options/options.ts';

/** The credential fields of HELLO. */
export interface LoginFields {
  readonly username?: string;
  readonly password: Uint8Array;
}

/** Rejects with `AUTH_FAILED` if the caller's password function fails. */
export type Login = () => Promise<LoginFields>;

/** Undefined without credentials. @throws KvError `BAD_REQUEST`, which never quotes a value. */
export function loginOf({ username, password }: ConnectOptions): Login | undefined {
  if (username !== undefined && (typeof username !== 'string' || username === ''))
    throw definite('BAD_REQUEST', 'username must be a non-empty string');
  if (password === undefined) {
    // Without a password the node would ignore the name, and might serve the client as the default user.
    if (username !== undefined) throw definite('BAD_REQUEST', 'username requires a password');
    return undefined;
  }
  if (typeof password !== 'function' && !isBytesLike(password))
    throw definite('BAD_REQUEST', 'password must be a string, bytes, or a function that returns one of them');
  const source = typeof password === 'function' ? inCallersContext(password) : password;
  return async () => ({
    ...(username !== undefined && { username }),
    password: toBytes(typeof source === 'function' ? await currentPassword(source) : source),
  });
}

/** Whether the credentials are missing or wrong, so that repeating the login on that node is pointless. */
export function isLoginRefusal({ code }: KvError): boolean {
  return code === 'AUTH_FAILED' || code === 'AUTH_REQUIRED';
}

async function currentPassword(source: () => unknown): Promise<BytesLike> {
  let password: unknown;
  try {
    password = await source();
  } catch (error) {
    throw definite('AUTH_FAILED', 'the password function threw an error, which is in `cause`', error);
  }
  if (isBytesLike(password)) return password;
  throw definite('AUTH_FAILED', 'the password function must return a string or bytes');
}

function isBytesLike(value: unknown): value is BytesLike {
  return typeof value === 'string' || value instanceof Uint8Array;
}
