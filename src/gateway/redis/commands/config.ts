/** CONFIG: reads the node's parameters, and sets those that can change at runtime. */

import { latin1 } from '../../../base/bytes.ts';
import type { KvError } from '../../../base/errors.ts';
import { Glob } from '../../../base/glob.ts';
import { spend } from '../../../base/work-meter.ts';
import type { CallerAccess } from '../../../service/access/caller-access.ts';
import type { Settings } from '../../../service/system/cluster-settings.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import type { CommandFlag } from '../catalog/command.ts';
import { SYNTAX_ERROR } from '../errors.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { OK, type Reply } from '../replies.ts';
import { PARAMETERS, type Parameter, parameterNamed } from './config-parameters.ts';
import { containerCommand, helpCommand } from './container.ts';

const FLAGS: readonly CommandFlag[] = ['admin', 'noscript', 'loading', 'stale'];
const STEPS_PER_COMPARISON = 15;
const GLOB_CHARACTERS = /[*?[]/;

export const CONFIG_COMMANDS: readonly Command[] = [
  containerCommand({
    name: 'config',
    group: 'server',
    summary: 'Reads and sets the parameters of this node.',
    since: '2.0.0',
    shared: { flags: FLAGS },
    subcommands: [
      {
        name: 'get',
        syntax: 'parameter [parameter ...]',
        summary: 'Returns the parameters that match the patterns, with their values.',
        complexity: 'O(N) where N is the number of patterns',
        begin: get,
      },
      {
        name: 'set',
        syntax: '<data: parameter value ...>',
        summary: "Sets parameters atomically: the cluster's durably, and the node's until it restarts.",
        order: 'alone',
        complexity: 'O(N) where N is the number of parameters',
        begin: set,
      },
      {
        name: 'resetstat',
        summary: 'Resets the statistics of INFO and LATENCY HISTOGRAM.',
        begin: (context) => {
          context.audit();
          context.host.statistics.reset();
          context.host.clients.resetCounts();
          context.reply(OK);
        },
      },
      {
        name: 'rewrite',
        summary: 'Always returns an error: a node has no configuration file to rewrite.',
        since: '2.8.0',
        begin: (context) => context.fail('ERR The server is running without a config file'),
      },
      helpCommand('config', '5.0.0', [
        ['GET <pattern> [<pattern> ...]', 'Return matching parameters and their values.'],
        ['SET <name> <value> [<name> <value> ...]', 'Set parameters atomically.'],
        ['RESETSTAT', 'Reset the statistics of INFO.'],
        ['REWRITE', 'Not supported.'],
      ]),
    ],
  }),
];

function get(context: CommandContext, args: RequestArguments): void {
  const found = new Map<Parameter, string>();
  context.host.service.work.runNow(() => {
    spend(args.count * PARAMETERS.length * STEPS_PER_COMPARISON);
    for (let i = 2; i < args.count; i++) {
      for (const [parameter, name] of matching(args.text(i))) {
        if (!found.has(parameter)) found.set(parameter, name);
      }
    }
  });
  const { host, database } = context;
  const { settings } = host.service;
  const values: Reply = (reply) =>
    reply.value(new Map([...found].map(([parameter, name]) => [name, parameter.read(host, database)])));
  if (settings.isLoaded || !found.keys().some(({ readsSettings }) => readsSettings)) context.reply(values);
  else context.replyWith(settings.load().then(() => values));
}

/**
 * The matching parameters, with the names to report. A pattern without wildcards is echoed in the client's spelling.
 */
function matching(pattern: string): [Parameter, name: string][] {
  if (!GLOB_CHARACTERS.test(pattern)) {
    const parameter = parameterNamed(pattern);
    return parameter === undefined ? [] : [[parameter, pattern]];
  }
  const bytes = Buffer.from(pattern.toLowerCase(), 'latin1');
  const glob = new Glob(bytes);
  return PARAMETERS.filter(({ name }) => glob.matches(Buffer.from(name))).map((one) => [one, one.name]);
}

function set(context: CommandContext, args: RequestArguments): void {
  if (args.count % 2 !== 0) return context.fail(SYNTAX_ERROR);
  const changes = changesFrom(context, args);
  if (typeof changes === 'string') return context.fail(changes);
  const { host, session } = context;
  const settings = new Map<string, string>();
  for (const { parameter, value } of changes)
    if (parameter.change?.stored !== undefined) settings.set(parameter.name, parameter.change.stored(value));
  const { access } = session.store;
  const problemWith = (present: Pick<Settings, 'get'>) => accessProblem(access, present, settings);
  // This node's copy may be outdated, so the update checks again.
  const denial = host.service.settings.isLoaded ? problemWith(host.service.settings) : undefined;
  if (denial !== undefined) return context.failWith(denial);
  const fields = { parameters: changes.map(({ parameter, value }) => `${parameter.name}=${latin1(value)}`) };
  // Runs after the audit, because a change may raise the log level.
  const applyHere = () => {
    for (const { parameter, value } of changes) parameter.change?.apply?.(host, value);
    return OK;
  };
  const configured = changes.find(({ parameter }) => parameter.change?.configure !== undefined);
  if (configured === undefined && settings.size === 0) {
    context.audit(fields);
    return context.reply(applyHere());
  }
  const change =
    configured === undefined
      ? host.service.settings.set(settings, problemWith)
      : configured.parameter.change!.configure!(host);
  context.replyWith(access.audited('config|set', change, () => fields).then(applyHere));
}

function accessProblem(
  access: CallerAccess,
  present: Pick<Settings, 'get'>,
  changes: Settings,
): KvError | undefined {
  for (const [name, value] of changes) {
    const problem = parameterNamed(name)?.change?.accessProblem?.(access, present.get(name) ?? '', value);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

interface Change {
  readonly parameter: Parameter;
  readonly value: Uint8Array;
}

/** Returns the changes if all are valid, or else the text of the first error. */
function changesFrom({ host, database }: CommandContext, args: RequestArguments): Change[] | string {
  const changes: Change[] = [];
  for (let i = 2; i < args.count; i += 2) {
    const parameter = parameterNamed(args.text(i));
    if (parameter === undefined) {
      return `ERR Unknown option or number of arguments for CONFIG SET - '${args.text(i)}'`;
    }
    const value = args.copy(i + 1);
    // Setting an immutable parameter to its current value succeeds, because many scripts disable features defensively.
    const isSame = latin1(value).toLowerCase() === parameter.read(host, database);
    if (parameter.change === undefined && !isSame)
      return failed(parameter, parameter.refusal ?? "can't set immutable config");
    if (changes.some((change) => change.parameter === parameter))
      return failed(parameter, 'duplicate parameter');
    changes.push({ parameter, value });
  }
  for (const { parameter, value } of changes) {
    const problem = parameter.change?.problem(value);
    if (problem !== undefined) return failed(parameter, problem);
    // The configuration and the settings cannot change in one atomic step.
    if (parameter.change?.configure !== undefined && changes.some((each) => each.parameter.change?.stored))
      return failed(parameter, "set it apart from the cluster's other parameters");
  }
  return changes;
}

function failed({ name }: Parameter, problem: string): string {
  return `ERR CONFIG SET failed (possibly related to argument '${name}') - ${problem}`;
}
