/** Finds `QUORAL_*` environment variables that no program reads, and suggests the name that was probably meant. */
import { OPTION_SPECS } from '../src/options/table.ts';
import { closestName } from './text/closest-name.ts';

const PREFIX = 'QUORAL_';
const KVD_VARIABLES = [...OPTION_SPECS.map(({ variable }) => variable), 'QUORAL_CONFIG'];
const KVCLI_VARIABLES = [
  'QUORAL_HOSTS',
  'QUORAL_DB',
  'QUORAL_ZONE',
  'QUORAL_HISTORY',
  'QUORAL_USER',
  'QUORAL_PASSWORD',
  'QUORAL_PASSWORD_FILE',
  'QUORAL_TLS_CA',
  'QUORAL_SOURCE_PASSWORD',
  'QUORAL_TARGET_PASSWORD',
];
const KNOWN = [...KVD_VARIABLES, ...KVCLI_VARIABLES];

/** Families of variables that are set on purpose. */
const FAMILIES: readonly RegExp[] = [
  /^QUORAL_TLS$/,
  // Set by `kvcli lock` for its command.
  /^QUORAL_LOCK_TOKEN$/,
  // The test suite.
  /^QUORAL_(TESTS|TEST_PAGE_BYTES|COSTS|PLANTED|SCREENSHOTS|CLIENT_TOOLS|CLIENTS_AGAINST|(DIFFERENTIAL|FUZZ)_\w+|(\w+_)?(SEEDS?|KILLS))$/,
  // Kubernetes, for each service whose name starts with "quoral". It also sets NAME_PORT to a URL.
  /_SERVICE_(HOST|PORT)(_|$)|_PORT_\d+_(TCP|UDP|SCTP)(_|$)/,
];
const SERVICE_URL = /^(tcp|udp|sctp):\/\//;

/**
 * One warning for each unknown variable. kvcli runs in all kinds of environments, so it reports only misspellings of its
 * own variables. A warning never includes the value, which may be a secret.
 */
export function variableWarnings(
  program: 'kvd' | 'kvcli',
  env: Readonly<Record<string, string | undefined>>,
): string[] {
  const unknown = Object.keys(env).filter((name) => isUnknown(name, env[name]));
  return unknown.sort().flatMap((name) => {
    const meant = suggestionFor(name);
    if (program === 'kvcli' && (meant === undefined || !KVCLI_VARIABLES.includes(meant))) return [];
    const advice = meant === undefined ? 'see "kvd --help" for the options' : `did you mean ${meant}?`;
    return [`unknown variable ${name} is ignored; ${advice}`];
  });
}

function isUnknown(name: string, value = ''): boolean {
  if (!name.toUpperCase().startsWith(PREFIX) || value === '' || KNOWN.includes(name)) return false;
  return (
    !FAMILIES.some((family) => family.test(name)) && !(name.endsWith('_PORT') && SERVICE_URL.test(value))
  );
}

function suggestionFor(name: string): string | undefined {
  const withoutPrefix = (each: string) => each.slice(PREFIX.length).toUpperCase();
  const closest = closestName(withoutPrefix(name), KNOWN.map(withoutPrefix));
  return closest === undefined ? undefined : PREFIX + closest;
}
