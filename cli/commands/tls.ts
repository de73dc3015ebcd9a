/** `kvcli tls init`: writes certificates for a trial, without contacting a node. */
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { isIP, isIPv6 } from 'node:net';
import { join } from 'node:path';
import { domainToASCII } from 'node:url';
import { messageOf } from '../../src/base/errors.ts';
import { writeLine } from '../output/output.ts';
import { DONE, type ExitCode, type Session } from '../session.ts';
import { systemCode } from '../system-error.ts';
import { showJson } from '../text/byte-encoding.ts';
import { shellWord } from '../text/shell-word.ts';
import { makeTrialCertificates, TRIAL_DAYS, type TrialCertificates } from '../tls/certificates.ts';
import { UsageError } from '../usage-error.ts';

const HOST_NAME = /^(\*\.)?[\w-]{1,63}(\.[\w-]{1,63})*$/;
const FILES = [
  { part: 'ca', name: 'ca.pem', mode: 0o644 },
  { part: 'cert', name: 'node.pem', mode: 0o644 },
  { part: 'key', name: 'node-key.pem', mode: 0o600 },
] as const;

export async function initTls(
  { output, settings }: Session,
  [directory = '']: string[],
  options: { readonly hosts: string },
): Promise<ExitCode> {
  const hosts = [...new Set(options.hosts.split(',').map((host) => parseHost(host.trim())))];
  await writeFiles(directory, await makeTrialCertificates(hosts));
  const [ca, cert, key] = FILES.map(({ name }) => join(directory, name)) as [string, string, string];
  const lines = [
    `wrote ${ca}, ${cert} and ${key} for ${hosts.join(', ')}, valid for ${TRIAL_DAYS} days`,
    `nodes:    kvd --tls-cert ${shellWord(cert)} --tls-key ${shellWord(key)} --tls-ca ${shellWord(ca)} ...`,
    `clients:  kvcli --tls-ca ${shellWord(ca)} ...`,
  ];
  await writeLine(output, settings.json ? showJson({ ca, cert, key, hosts }) : lines.join('\n'));
  return DONE;
}

/** The form of a host that goes into a certificate. */
function parseHost(given: string): string {
  const bare = given.replace(/^\[(.*)\]$/, '$1');
  // The certificate library misreads the dotted part of an address such as ::ffff:10.0.0.1. A URL has it in hex.
  if (isIPv6(bare) && !bare.includes('%')) return new URL(`http://[${bare}]`).hostname.slice(1, -1);
  if (isIP(bare) === 4) return bare;
  const name = /[/?#\\]/.test(bare) ? '' : domainToASCII(bare);
  if (HOST_NAME.test(name) && isIP(name) === 0) return name;
  throw new UsageError(`--hosts has ${JSON.stringify(given)}, which is not a host name or an IP address`, {
    advice: 'list the hosts without ports, as in --hosts n1.example,10.0.0.6',
  });
}

/** Writes all files or none. */
async function writeFiles(directory: string, certificates: TrialCertificates): Promise<void> {
  const written: string[] = [];
  let path = directory;
  try {
    await mkdir(directory, { recursive: true });
    for (const { part, name, mode } of FILES) {
      path = join(directory, name);
      await writeFile(path, certificates[part], { flag: 'wx', mode });
      written.push(path);
    }
  } catch (cause) {
    await Promise.all(written.map((each) => rm(each, { force: true })));
    const problem = systemCode(cause) === 'EEXIST' ? 'it already exists' : messageOf(cause);
    throw new UsageError(`cannot create ${path}: ${problem}`, { advice: 'choose another directory', cause });
  }
}
