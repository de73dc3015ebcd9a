/**
 * Parsers for the options of `kvcli deploy`. Each accepts only what its target accepts, so a value can neither be
 * rejected later nor end its place in a file. They throw UsageError.
 */
import { isIP } from 'node:net';
import { formatBytes, parseBytes } from '../../src/base/quantity.ts';
import { parseKeepMs } from '../text/duration.ts';
import { UsageError } from '../usage-error.ts';

const LABEL = '[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?';
const DOMAIN = `${LABEL}(?:\\.${LABEL})*`;
const DOMAIN_NAME = new RegExp(`^(?=.{1,253}$)${DOMAIN}$`);
const IMAGE_PATH = '[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*';
const IMAGE = new RegExp(
  `^(?=.{1,512}$)(?:${DOMAIN}:\\d{1,5}/)?${IMAGE_PATH}(?:/${IMAGE_PATH})*(?::\\w[\\w.-]{0,127})?(?:@sha256:[0-9a-f]{64})?$`,
);
const SIZE_MAX = 2 ** 50;

function matching(pattern: RegExp, expected: string): (text: string) => string {
  return (text) => {
    if (pattern.test(text)) return text;
    throw new UsageError(`Expected ${expected}.`);
  };
}

export const parseImage = matching(IMAGE, 'an image name, such as registry.example/quoral:1.2');

/** Kubernetes appends 11 characters to the name of a StatefulSet, for a label of at most 63. */
export const RESOURCE_NAME_MAX = 52;

export const parseResourceName = matching(
  new RegExp(`^[a-z](?:[a-z0-9-]{0,${RESOURCE_NAME_MAX - 2}}[a-z0-9])?$`),
  `up to ${RESOURCE_NAME_MAX} lower-case letters, digits or "-", starting with a letter and not ending with "-"`,
);

export const parseNamespace = matching(
  new RegExp(`^${LABEL}$`),
  'up to 63 lower-case letters, digits or "-", not starting or ending with "-"',
);

export const parseStorageClass = matching(DOMAIN_NAME, 'the name of a storage class, such as fast-ssd');

export const parseSecretName = matching(DOMAIN_NAME, 'the name of a secret, such as registry-login');

export const parseJob = matching(/^[\w./:-]{1,128}$/, 'up to 128 letters, digits, "_", ".", "/", ":" or "-"');

/** systemd refuses a program whose path has quotes, backslashes or control characters, and expands `$`. */
export const parseProgram = matching(
  /^\/[^\p{C}"'\\$]*[^\p{C}"'\\$/]$/u,
  'an absolute path without quotes, backslashes or "$"',
);

export function sizeParser(minBytes: number): (text: string) => number {
  return (text) => {
    const bytes = text.endsWith('/s') ? undefined : parseBytes(text);
    if (bytes !== undefined && bytes >= minBytes && bytes <= SIZE_MAX) return bytes;
    throw new UsageError(`Expected a size of at least ${formatBytes(minBytes)}, such as 2GiB.`);
  };
}

/** Accepts what `kvcli backup --keep` does. @returns one word. */
export function parseKeep(text: string): string {
  parseKeepMs(text);
  return text.replace(/\s/g, '');
}

export function parseHosts(text: string): string[] {
  const hosts = text.split(',').map(parseHost);
  const repeated = hosts.find((host, i) => hosts.indexOf(host) !== i);
  if (repeated === undefined) return hosts;
  throw new UsageError(`${repeated} is listed twice; for several nodes on a host, use --nodes-per-host.`);
}

function parseHost(given: string): string {
  const host = given
    .trim()
    .toLowerCase()
    .replace(/^\[(.*)\]$/, '$1');
  const isAddress = isIP(host) !== 0 && !host.includes('%') && !/^[0.:]+$/.test(host);
  // A name cannot end in a number, so 10.0.0.256 is a mistyped address.
  if (isAddress || (DOMAIN_NAME.test(host) && !/(^|\.)\d+$/.test(host))) return host;
  throw new UsageError(
    `${JSON.stringify(given)} is not the name or IP address of a host; leave out the port.`,
  );
}
