/** The credentials of `kvd dev --secure`: created in the data directory at the first start, and reused afterwards. */
import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { newSecret } from '../commands/secret.ts';
import { fileError } from '../system-error.ts';
import { makeTrialCertificates } from '../tls/certificates.ts';

/** Absolute paths, so that the printed commands work from any directory. */
export interface SecureFiles {
  readonly secret: string;
  readonly password: string;
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

const HOSTS = ['127.0.0.1', 'localhost'];
/** A certificate that expires sooner is replaced at startup. */
const VALID_MS_MIN = 30 * 86_400_000;

/** @throws UsageError */
export async function prepareSecureFiles(data: string, nowMs: number): Promise<SecureFiles> {
  const directory = resolve(data, 'secure');
  const files = {
    secret: resolve(directory, 'cluster.secret'),
    password: resolve(directory, 'password'),
    ca: resolve(directory, 'ca.pem'),
    cert: resolve(directory, 'node.pem'),
    key: resolve(directory, 'node-key.pem'),
  };
  await mkdir(directory, { recursive: true }).catch((error: unknown) => {
    throw fileError('write', directory, error);
  });
  for (const path of [files.secret, files.password]) {
    if (!existsSync(path)) await writePrivate(path, `${newSecret()}\n`);
  }
  if (await needsCertificates(files, nowMs)) {
    const made = await makeTrialCertificates(HOSTS);
    // The certificate comes last, so an interrupted start is repeated.
    for (const name of ['ca', 'key', 'cert'] as const) await writePrivate(files[name], made[name]);
  }
  return files;
}

/** The options of kvd that use the files. */
export function secureNodeOptions({ secret, password, ca, cert, key }: SecureFiles): string[] {
  const tls = ['--tls-cert', cert, '--tls-key', key, '--tls-ca', ca];
  return ['--cluster-secret-file', secret, '--password-file', password, ...tls];
}

async function needsCertificates({ ca, cert, key }: SecureFiles, nowMs: number): Promise<boolean> {
  if (![ca, cert, key].every((path) => existsSync(path))) return true;
  try {
    return Date.parse(new X509Certificate(await readFile(cert)).validTo) < nowMs + VALID_MS_MIN;
  } catch {
    // The nodes report what is wrong with the file.
    return false;
  }
}

async function writePrivate(path: string, text: string): Promise<void> {
  try {
    await writeFile(`${path}.tmp`, text, { mode: 0o600 });
    await rename(`${path}.tmp`, path);
  } catch (error) {
    throw fileError('write', path, error);
  }
}
