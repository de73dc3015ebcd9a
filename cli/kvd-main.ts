/** One run of kvd, from arguments to exit code. `kvd` runs one node; `kvd dev` runs a local cluster. */

import { OPTION_SPECS, type OptionSpec } from '../src/options/table.ts';
import type { Clock } from '../src/ports/clock.ts';
import type { Access } from './access.ts';
import {
  asUsageError,
  type Command,
  createProgram,
  integerParser,
  Option,
  packageVersion,
} from './command-line.ts';
import { highestNode } from './dev/absent-members.ts';
import { EXIT_WITH_PARENT_FLAG, type SpawnNode } from './dev/child-node.ts';
import type { ListenForAdd } from './dev/control.ts';
import type { DevOptions, DevWorld } from './dev/dev-cluster.ts';
import { LATENCY_MS_MAX, parseLatencyMs } from './dev/latency.ts';
import { FORWARDED_OPTIONS, forwardedArguments, REFUSED_OPTIONS } from './dev/node-flags.ts';
import { HTTP_PORT_STEP, type IsPortFree, PORT_MAX } from './dev/ports.ts';
import type { Programs } from './dev/programs.ts';
import { readConfigFile } from './node/config-file.ts';
import { ignoredOptions } from './node/ignored-options.ts';
import { type OptionSources, resolveNodeOptions } from './node/node-options.ts';
import { type NodeProcess, runNode } from './node/run-node.ts';
import type { Serve } from './node/server.ts';
import { viewError, writeError } from './output/error-view.ts';
import type { Output } from './output/output.ts';
import { redactedMessage } from './secret-words.ts';
import { UsageError } from './usage-error.ts';
import { variableWarnings } from './variables.ts';

export interface DaemonWorld {
  readonly serve: Serve;
  readonly output: Output;
  readonly clock: Clock;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly process: NodeProcess;
  readonly spawn: SpawnNode;
  readonly isPortFree: IsPortFree;
  /** Lists a directory; empty if it does not exist. */
  readonly list: (directory: string) => Promise<string[]>;
  readonly programs: () => Promise<Programs>;
  readonly listenForAdd: ListenForAdd;
  /** The requests that `kvd dev` sends to its nodes, with these credentials. */
  readonly queries: (access: Access) => DevQueries;
}

export type DevQueries = Pick<DevWorld, 'fetchMembers' | 'fetchStatuses' | 'connectLoad'>;

type OptionFlags = OptionSources['commandLine'];

type NodeFlags = OptionFlags & {
  readonly config?: string;
  readonly exitWithParent?: true;
};

interface DevFlags extends NodeFlags {
  readonly nodes?: number;
  readonly basePort: number;
  readonly data: string;
  readonly verbose?: true;
  readonly secure?: true;
  readonly load?: true;
  readonly latency?: string;
  readonly sentinelPort?: number;
}

const EXIT_FAILED = 1;
const NODES_DEFAULT = 5;

const EPILOGUE = `
Every option can also be set in the environment (--read-quorum as QUORAL_READ_QUORUM) or in the JSON file given
by --config or QUORAL_CONFIG ({"readQuorum":2}). Flags override the environment, which overrides the file.

A node that listens beyond loopback needs a cluster secret and a password. Create each file with "kvcli secret new".

Examples:
  kvd dev                                                   five nodes on this machine
  kvd --name n1 --listen db1:7400 --data /var/lib/kv \\
    --cluster-secret-file cluster.secret --password-file password \\
    --join db1:7400,db2:7400,db3:7400 --bootstrap-expect 3  one of three nodes; all get these files and this list
  kvd --name n1 --listen db1:7400 --data /var/lib/kv \\
    --cluster-secret-file cluster.secret --password-file password \\
    --bootstrap                                             a single node`;

/** Runs kvd. Errors are printed, not thrown. */
export async function runKvd(args: readonly string[], world: DaemonWorld): Promise<number> {
  let exitCode = 0;
  const program = createProgram(
    'kvd',
    'Runs a node of a Quoral cluster.',
    (text) => void world.output.write(text).catch(() => {}),
  )
    .enablePositionalOptions()
    .version(packageVersion(), '--version', 'show the version')
    .addHelpText('after', EPILOGUE)
    .allowExcessArguments();
  addNodeCommand(program, async (flags) => {
    exitCode = await startNode(flags, world);
  });
  addDevCommand(program, world, async (options, isSecure) => {
    warn(world.output, variableWarnings('kvd', world.env));
    exitCode = await startDevCluster(options, isSecure, world);
  });
  try {
    await program.parseAsync([...args], { from: 'user' });
    return exitCode;
  } catch (error) {
    const usage = asUsageError(error, 'kvd --help');
    if (usage === 'shown') return 0;
    const options = { program: 'kvd', effect: 'reads', json: false } as const;
    const view = viewError(usage ?? error, 'reads');
    writeError(world.output, { ...view, message: redactedMessage(view.message, args) }, options);
    return EXIT_FAILED;
  }
}

function addNodeCommand(program: Command, start: (flags: NodeFlags) => Promise<void>): void {
  for (const spec of OPTION_SPECS) program.option(syntaxOf(spec), helpOf(spec));
  program.option('--config <file>', 'read options from this JSON file');
  program.addOption(new Option(EXIT_WITH_PARENT_FLAG).hideHelp());
  program.action(async (flags: NodeFlags, command: Command) => {
    const [word] = command.args;
    if (word !== undefined) {
      throw new UsageError(`unknown command '${word}'`, {
        advice: 'use "kvd" to run a node or "kvd dev" to run a local cluster; see "kvd --help"',
      });
    }
    await start(flags);
  });
}

function addDevCommand(
  program: Command,
  { list, env }: DaemonWorld,
  start: (options: DevOptions, isSecure: boolean) => Promise<void>,
): void {
  const dev = program
    .command('dev')
    .description('run a local development cluster')
    .option(
      '--nodes <n>',
      'number of nodes (default: 5, or more if the data directory has more)',
      integerParser(1, 50),
    )
    .option(
      '--base-port <port>',
      'port of the first node; the others use the following ports',
      integerParser(1, PORT_MAX),
      7400,
    )
    .option(
      '--sentinel-port <port>',
      'sentinel port of the first node, such as 26379 (default: none)',
      integerParser(1, PORT_MAX),
    )
    .option('--data <dir>', "parent directory of the nodes' data", './data')
    .option(
      '--latency <time>',
      `round trip between nodes, such as 80ms, up to ${LATENCY_MS_MAX}ms; each node gets its own zone`,
    )
    .option('--load', 'send a gentle load to keys that start with "demo:"')
    .option('--secure', 'require TLS and a password; creates the files in the data directory')
    .option('--verbose', "show every node's log; implied by --log-level");
  for (const spec of FORWARDED_OPTIONS)
    dev.addOption(new Option(syntaxOf(spec), helpOf(spec)).helpGroup('Options for each node:'));
  // Declared, so that they are refused with a reason instead of as unknown.
  for (const syntax of [...REFUSED_OPTIONS.map(syntaxOf), '--config <file>'])
    dev.addOption(new Option(syntax).hideHelp());
  // Hide the single-node options, which do not apply here.
  dev.configureHelp({ showGlobalOptions: false });
  dev.action(async (own: DevFlags) => {
    const flags = { ...own, ...givenBefore(dev) };
    const nodes = flags.nodes ?? Math.max(NODES_DEFAULT, await highestNode(flags.data, list));
    await start(devOptions(flags, nodes, env), flags.secure === true);
  });
}

/** The options given before `dev`. An option repeated after `dev` takes precedence. */
function givenBefore(dev: Command): Partial<DevFlags> {
  const before = Object.entries(dev.parent?.opts() ?? {});
  const isGivenAfter = (key: string) => dev.getOptionValueSource(key) === 'cli';
  return Object.fromEntries(before.filter(([key]) => !isGivenAfter(key)));
}

function devOptions(flags: DevFlags, nodes: number, env: DaemonWorld['env']): DevOptions {
  const { basePort, sentinelPort, data, verbose = flags.logLevel !== undefined, load = false } = flags;
  if (basePort + nodes - 1 > PORT_MAX)
    throw new UsageError(`base port ${basePort} is too high for ${nodes} nodes`);
  if (sentinelPort !== undefined) {
    if (sentinelPort + nodes - 1 > PORT_MAX)
      throw new UsageError(`sentinel port ${sentinelPort} is too high for ${nodes} nodes`);
    if ([basePort, basePort + HTTP_PORT_STEP].some((first) => Math.abs(first - sentinelPort) < nodes))
      throw new UsageError(
        `the sentinel ports from ${sentinelPort} overlap the main or HTTP ports; choose others`,
      );
  }
  const latencyMs = flags.latency === undefined ? undefined : parseLatencyMs(flags.latency);
  if (latencyMs !== undefined && flags.secure)
    throw new UsageError(
      '--latency cannot be used with --secure, because TLS hides which connections to delay',
    );
  const nodeOptions = [...forwardedArguments(flags, env), '--nodes-per-host', `${nodes}`];
  return { nodes, basePort, data, verbose, load, latencyMs, nodeOptions, sentinelPort };
}

/** Its modules are loaded lazily, because a single node does not need them. */
async function startDevCluster(options: DevOptions, isSecure: boolean, world: DaemonWorld): Promise<number> {
  const { runDevCluster } = await import('./dev/dev-cluster.ts');
  if (!isSecure) return runDevCluster(options, await devWorld(world, {}));
  const { prepareSecureFiles } = await import('./dev/secure-files.ts');
  const { resolveAccess } = await import('./access.ts');
  const secure = await prepareSecureFiles(options.data, world.clock.wallMs());
  const access = await resolveAccess({ passwordFile: secure.password, tlsCa: secure.ca }, undefined, {});
  return runDevCluster({ ...options, secure }, await devWorld(world, access));
}

async function startNode(flags: NodeFlags, world: DaemonWorld): Promise<number> {
  // `kvd dev` has already reported the variables that its children inherit.
  if (!flags.exitWithParent) warn(world.output, variableWarnings('kvd', world.env));
  const sources = await optionSources(flags, world);
  const options = resolveNodeOptions(sources);
  const serve: Serve = async (given) => {
    const node = await world.serve(given);
    if (node.config !== undefined) warn(world.output, ignoredOptions(options, sources, node.config));
    return node;
  };
  const { onParentGone, ...alone } = methodsOf(world.process);
  const process = flags.exitWithParent && onParentGone !== undefined ? { ...alone, onParentGone } : alone;
  return runNode(options, { serve, output: world.output, clock: world.clock, process });
}

function warn(output: Output, warnings: readonly string[]): void {
  for (const warning of warnings) output.note(`kvd: warning: ${warning}`);
}

async function optionSources(flags: NodeFlags, { env, output }: DaemonWorld): Promise<OptionSources> {
  const { config, exitWithParent: _, ...commandLine } = flags;
  const path = config ?? (env.QUORAL_CONFIG || undefined);
  const file = path === undefined ? undefined : await readConfigFile(path);
  warn(output, file?.warnings ?? []);
  return { commandLine, environment: env, file };
}

/** Binds the methods, so that the caller can pass on a subset. */
function methodsOf(process: NodeProcess): NodeProcess {
  return {
    on: (signal, listener) => process.on(signal, listener),
    removeListener: (signal, listener) => process.removeListener(signal, listener),
    exit: (code) => process.exit(code),
    ...(process.onParentGone === undefined
      ? {}
      : { onParentGone: (listener: () => void) => process.onParentGone?.(listener) }),
  };
}

async function devWorld(
  { process, programs, queries, ...world }: DaemonWorld,
  access: Access,
): Promise<DevWorld> {
  return { ...world, ...queries(access), signals: process, programs: await programs() };
}

function syntaxOf({ flag, placeholder }: OptionSpec): string {
  return placeholder === undefined ? flag : `${flag} <${placeholder}>`;
}

function helpOf({ help, fallback }: OptionSpec): string {
  const hidesDefault =
    fallback === undefined || fallback === '' || fallback === false || Array.isArray(fallback);
  return hidesDefault ? help : `${help} (default: ${fallback})`;
}
