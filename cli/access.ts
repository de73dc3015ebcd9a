/** Resolves how kvcli and the benchmark log in and whether they use TLS: from flags, then a URL, then the environment. */
import { readFile, stat } from 'node:fs/promises';
import { type BytesLike, toBytes } from '../src/base/bytes.ts';
import { messageOf } from '../src/base/errors.ts';
import { normalizePem } from '../src/base/pem.ts';
import type { TlsOptions } from '../src/client/options/options.ts';
import type { ClusterUrl } from '../src/client/options/url.ts';
import { readSecretFile } from '../src/os/secret-file.ts';
import { nodeTls } from '../src/os/tls/node-tls.ts';
import { PASSWORD_ADVICE } from './output/access-advice.ts';
import { fileError } from './system-error.ts';
import { UsageError } from './usage-error.ts';

type Environment = Readonly<Record<string, string | undefined>>;

export interface AccessFlags extends TlsFlags {
  readonly user?: string | undefined;
  readonly passwordFile?: string | undefined;
}

export interface TlsFlags {
  readonly tls?: boolean | undefined;
  readonly tlsCa?: string | undefined;
  readonly tlsCert?: string | undefined;
  readonly tlsKey?: string | undefined;
}

/** The flags of {@link AccessFlags}. All but `--tls` take a value. */
export const ACCESS_OPTIONS: readonly { name: string; value?: string; help: string }[] = [
  { name: 'user', value: 'name', help: 'user to log in as (default: $QUORAL_USER or "default")' },
  {
    name: 'password-file',
    value: 'file',
    help: 'file with the password (default: $QUORAL_PASSWORD or $QUORAL_PASSWORD_FILE)',
  },
  { name: 'tls', help: 'connect with TLS' },
  {
    name: 'tls-ca',
    value: 'file',
    help: 'certificate authorities to trust; implies --tls (default: $QUORAL_TLS_CA)',
  },
  { name: 'tls-cert', value: 'file', help: 'client certificate; implies --tls' },
  { name: 'tls-key', value: 'file', help: 'private key of the client certificate' },
];

/** A subset of the client library's options. */
export interface Access {
  readonly username?: string;
  readonly password?: () => Promise<Uint8Array>;
  readonly tls?: TlsOptions;
}

/** @throws UsageError */
export async function resolveAccess(
  flags: AccessFlags,
  url: ClusterUrl | undefined,
  env: Environment,
): Promise<Access> {
  const username = flags.user ?? url?.username ?? (env.QUORAL_USER || undefined);
  if (username === '' || username?.includes(':'))
    throw new UsageError('the user name must not be empty or contain a colon', { advice: PASSWORD_ADVICE });
  // On a node's host, the variable's file has the default user's password.
  const isUsersFile = username === undefined || username === (env.QUORAL_USER || 'default');
  const password =
    flags.passwordFile === undefined
      ? (fixedPassword(url?.password ?? (env.QUORAL_PASSWORD || undefined)) ??
        (isUsersFile ? await readNamedFile(env, 'QUORAL_PASSWORD_FILE', filePassword) : undefined))
      : await filePassword(flags.passwordFile);
  if (username !== undefined && password === undefined)
    throw new UsageError('a user was given without a password', { advice: PASSWORD_ADVICE });
  const tls = await clusterTls(flags, url, env);
  return { ...(username !== undefined && { username }), ...(password && { password }), ...(tls && { tls }) };
}

/** `$QUORAL_TLS_CERT` and `$QUORAL_TLS_KEY` are not read: they are a node's identity, which only it may be able to read. */
async function clusterTls(
  flags: TlsFlags,
  url: ClusterUrl | undefined,
  env: Environment,
): Promise<TlsOptions | undefined> {
  const tls = await resolveTls(flags, url?.isTls === true);
  const isPlainUrl = url !== undefined && tls === undefined;
  if (isPlainUrl || flags.tlsCa !== undefined) return tls;
  const ca = await readNamedFile(env, 'QUORAL_TLS_CA', (path) => readPem('--tls-ca', path, 'CERTIFICATE'));
  return ca === undefined ? tls : { ...tls, ca };
}

/** Reads the file in a variable. An error names the variable, because the user may not know that it is set. */
async function readNamedFile<T>(
  env: Environment,
  variable: string,
  read: (path: string) => Promise<T>,
): Promise<T | undefined> {
  const path = env[variable];
  if (!path) return undefined;
  return read(path).catch((error: unknown) => {
    throw new UsageError(`$${variable}: ${messageOf(error)}`, { cause: error });
  });
}

/** The first line of a password file. @throws UsageError */
export async function readPassword(path: string): Promise<string> {
  try {
    return (await readSecretFile(path, 'password'))[0]!;
  } catch (error) {
    throw new UsageError(messageOf(error), { cause: error });
  }
}

function fixedPassword(password: BytesLike | undefined): Access['password'] {
  return password === undefined ? undefined : async () => toBytes(password);
}

/** Rereads the file for each connection, so that a prompt or a long import survives a rotation. A pipe is read once. */
async function filePassword(path: string): Promise<Access['password']> {
  let password = await readPassword(path);
  const isFile = (await stat(path).catch(() => undefined))?.isFile() === true;
  return async () => {
    if (isFile) password = await readPassword(path).catch(() => password);
    return toBytes(password);
  };
}

/** @param prefix starts the names of the options, for messages. @throws UsageError */
export async function resolveTls(
  flags: TlsFlags,
  isTlsUrl: boolean,
  prefix = '--tls',
): Promise<TlsOptions | undefined> {
  const { tls, tlsCa, tlsCert, tlsKey } = flags;
  if ((tlsCert === undefined) !== (tlsKey === undefined))
    throw new UsageError(`${prefix}-cert and ${prefix}-key must be given together`);
  if (!isTlsUrl && !tls && tlsCa === undefined && tlsCert === undefined) return undefined;
  const ca = tlsCa === undefined ? {} : { ca: await readPem(`${prefix}-ca`, tlsCa, 'CERTIFICATE') };
  if (tlsCert === undefined || tlsKey === undefined) return ca;
  const cert = await readPem(`${prefix}-cert`, tlsCert, 'CERTIFICATE');
  const key = await readPem(`${prefix}-key`, tlsKey, 'PRIVATE KEY');
  try {
    nodeTls().createSecureContext({ cert, key });
  } catch (error) {
    throw new UsageError(`cannot use ${tlsKey} as the key of ${tlsCert}: ${messageOf(error)}`, {
      cause: error,
    });
  }
  return { ...ca, cert, key };
}

async function readPem(flag: string, path: string, label: 'CERTIFICATE' | 'PRIVATE KEY'): Promise<string> {
  const text = await readFile(path).then(normalizePem, (error: unknown) => {
    throw fileError('read', path, error);
  });
  if (text.includes(`${label}-----`)) return text;
  throw new UsageError(`${flag}: ${path} contains no ${label.toLowerCase()} in PEM format`);
}
