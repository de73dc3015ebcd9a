/**
 * Resolves the options of `src/options/table.ts`. In order of precedence, the sources are the command line
 * (`--read-quorum 2`), the environment (`QUORAL_READ_QUORUM=2`) and a JSON file (`"readQuorum": 2`). An error names the
 * source and the allowed values.
 */

import { founderListProblem } from '../../src/membership/startup/founders.ts';
import {
  defaultOptions,
  OPTION_KEYS,
  OPTION_SPECS,
  type OptionKey,
  type OptionSpec,
} from '../../src/options/table.ts';
import { closestName } from '../text/closest-name.ts';
import { UsageError } from '../usage-error.ts';
import type { NodeOptions } from './server.ts';

export interface OptionSources {
  /** The raw flag values by key: true for a switch, undefined if not given. */
  readonly commandLine: Readonly<Partial<Record<OptionKey, string | true>>>;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** The parsed file, with its path for messages. */
  readonly file?: { readonly path: string; readonly content: unknown } | undefined;
}

/**
 * Merges and validates the options from all sources.
 * @throws UsageError for the first invalid option.
 */
export function resolveNodeOptions(sources: OptionSources): NodeOptions {
  const file = fileMap(sources.file);
  const path = sources.file?.path ?? '';
  const resolved: Partial<Record<OptionKey, unknown>> = {};
  for (const spec of OPTION_SPECS) {
    const given = sources.commandLine[spec.key];
    const variable = sources.environment[spec.variable];
    if (given !== undefined) resolved[spec.key] = parse(spec, given, spec.flag);
    else if (variable !== undefined && variable !== '')
      resolved[spec.key] = parse(spec, variable, spec.variable);
    else if (spec.key in file) resolved[spec.key] = parse(spec, file[spec.key], `"${spec.key}" in ${path}`);
  }
  if (typeof resolved.name !== 'string') {
    throw new UsageError('missing node name: set --name, QUORAL_NAME, or "name" in the config file');
  }
  return checkConflicts({ ...defaultOptions(resolved.name), ...resolved } as NodeOptions);
}

function parse(spec: OptionSpec, given: unknown, source: string): unknown {
  const value = spec.parse(given);
  if (value !== undefined) return value;
  throw new UsageError(`${source} is ${JSON.stringify(given)}, but must be ${spec.allowed}`);
}

function fileMap(file: OptionSources['file']): Readonly<Record<string, unknown>> {
  if (file === undefined) return {};
  const { path, content } = file;
  if (typeof content !== 'object' || content === null || Array.isArray(content)) {
    throw new UsageError(`${path} must contain a JSON object such as {"name":"n1"}`);
  }
  for (const key of Object.keys(content)) {
    if (OPTION_KEYS.includes(key as OptionKey)) continue;
    const meant = closestKey(key);
    const advice =
      meant === undefined ? `expected one of ${OPTION_KEYS.join(', ')}` : `did you mean "${meant}"?`;
    throw new UsageError(`unknown key ${JSON.stringify(key)} in ${path}; ${advice}`);
  }
  return content as Record<string, unknown>;
}

/** Also recognizes the spellings of a flag and of a variable, such as `--max-memory` and `QUORAL_MAX_MEMORY`. */
function closestKey(given: string): OptionKey | undefined {
  const words = (name: string) =>
    name
      .replace(/^--/, '')
      .replace(/([a-z])([A-Z])/g, '$1_$2')
      .replaceAll('-', '_')
      .toUpperCase();
  const closest = closestName(words(given), OPTION_KEYS.map(words));
  return OPTION_KEYS.find((key) => words(key) === closest);
}

/** Rejects options that are valid on their own but conflict with each other. */
function checkConflicts(options: NodeOptions): NodeOptions {
  if (options.http === options.listen && !options.http.endsWith(':0'))
    throw new UsageError(`--http and --listen are both ${options.http}; HTTP needs its own port`);
  const { sentinelListen } = options;
  for (const key of ['listen', 'http'] as const)
    if (sentinelListen !== '' && sentinelListen === options[key] && !sentinelListen.endsWith(':0'))
      throw new UsageError(
        `--sentinel-listen and --${key} are both ${sentinelListen}; the sentinel needs its own port`,
      );
  const { redisClusterListen: cluster } = options;
  const others = { listen: options.listen, http: options.http, 'sentinel-listen': sentinelListen };
  for (const [flag, address] of Object.entries(others))
    if (cluster !== '' && cluster === address && !cluster.endsWith(':0'))
      throw new UsageError(
        `--redis-cluster-listen and --${flag} are both ${cluster}; cluster clients need their own port`,
      );
  const listProblem = founderListProblem(options.bootstrapExpect, options.join);
  if (listProblem !== undefined) throw new UsageError(listProblem);
  for (const key of ['readQuorum', 'writeQuorum'] as const) {
    if (options[key] <= options.replicas) continue;
    const name = key === 'readQuorum' ? 'read' : 'write';
    throw new UsageError(`the ${name} quorum is ${options[key]}, more than the ${options.replicas} replicas`);
  }
  return options;
}
