/** The options that every kvcli command accepts. */

import { isIPv6 } from 'node:net';
import { DATABASE_COUNT } from '../../src/base/databases.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.ts';
import { REPLICAS_MAX } from '../../src/membership/config/cluster-config.ts';
import { ACCESS_OPTIONS, type AccessFlags } from '../access.ts';
import { argument, type Command, integerParser, Option, packageVersion } from '../command-line.ts';
import type { EndpointFlags } from '../endpoint.ts';
import type { Settings } from '../session.ts';
import { parseDurationMs } from '../text/duration.ts';
import { UsageError } from '../usage-error.ts';

export interface GlobalOptions extends AccessFlags {
  readonly host?: string;
  readonly port?: number;
  readonly db?: number;
  readonly json?: true;
  readonly output?: 'table' | 'json' | 'csv';
  readonly r?: number;
  readonly w?: number;
  readonly timeout?: number;
  readonly hex?: true;
  readonly base64?: true;
  readonly hexKeys?: true;
}

export function settingsOf(options: GlobalOptions): Settings {
  if (options.hex && options.base64) throw new UsageError('--hex and --base64 are mutually exclusive');
  const { json = false, output } = options;
  if (json && output !== undefined && output !== 'json') {
    throw new UsageError(`--json and --output ${output} are mutually exclusive`);
  }
  return {
    json: json || output === 'json' || output === 'csv',
    csv: output === 'csv',
    r: options.r,
    w: options.w,
    timeoutMs: options.timeout,
    values: options.hex ? 'hex' : options.base64 ? 'base64' : 'text',
    keys: options.hexKeys ? 'hex' : 'text',
  };
}

export function endpointFlagsOf(options: GlobalOptions): EndpointFlags {
  return { ...options, host: hostOf(options) };
}

/** The global options without those that the connection keeps, to prepend to each line of the prompt. */
export function lineOptions(args: readonly string[]): string[] {
  const withValue = [
    '--host',
    '--port',
    '--db',
    ...ACCESS_OPTIONS.flatMap(({ name, value }) => (value ? `--${name}` : [])),
  ];
  const kept: string[] = [];
  for (let i = 0; i < args.length; i += 1) {
    const word = args[i]!;
    if (['-h', '-p', '-r', '-w', ...withValue].includes(word)) i += 1;
    else if (!/^(-[hprw]|--tls$)/.test(word) && !withValue.includes(word.split('=')[0]!)) kept.push(word);
  }
  return kept;
}

/** Combines -h and -p into one address. */
function hostOf({ host, port }: GlobalOptions): string | undefined {
  if (port === undefined) return host;
  return host !== undefined && isIPv6(host) ? `[${host}]:${port}` : `${host ?? '127.0.0.1'}:${port}`;
}

/** The prompt has no -h, --db, login or TLS options, because it keeps its connection. */
export function addGlobalOptions(program: Command, mode: 'shell' | 'prompt'): void {
  if (mode === 'shell') {
    const hosts = 'nodes to connect to, or a URL; one is enough (default: $QUORAL_HOSTS or 127.0.0.1:7400)';
    program.option('-h, --host <host:port,…>', hosts);
    program.addOption(
      new Option('-p, --port <port>', 'as in redis-cli').argParser(integerParser(1, 65_535)).hideHelp(),
    );
    program.option(
      '--db <n>',
      'database, 0 to 15 (default: $QUORAL_DB or 0)',
      integerParser(0, DATABASE_COUNT - 1),
    );
    for (const { name, value, help } of ACCESS_OPTIONS)
      program.option(value === undefined ? `--${name}` : `--${name} <${value}>`, help);
    program.version(packageVersion(), '--version', 'show the version of kvcli');
  }
  const timeoutMs = argument((text) => {
    const durationMs = parseDurationMs(text, 'ms', 'The timeout');
    if (durationMs <= REQUEST_TIMEOUT_MS_MAX) return durationMs;
    throw new UsageError(`The maximum is ${REQUEST_TIMEOUT_MS_MAX} ms.`);
  });
  program
    .option('-r <n>', "read quorum (default: the cluster's)", integerParser(1, REPLICAS_MAX))
    .option('-w <n>', "write quorum (default: the cluster's)", integerParser(1, REPLICAS_MAX))
    .option('--timeout <ms>', 'request timeout, such as 1500 or 2s', timeoutMs)
    .option('--json', 'print one JSON value per line')
    .addOption(
      new Option('--output <format>', 'output format (default: table)').choices(['table', 'json', 'csv']),
    )
    .option('--hex', 'read and print values as hexadecimal')
    .option('--base64', 'read and print values as base64')
    .option('--hex-keys', 'read and print keys as hexadecimal');
}
