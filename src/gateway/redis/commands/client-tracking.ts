/** The subcommands of CLIENT for client-side caching. */
import { KEY_BYTES_MAX } from '../../../base/limits.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { integerAt, keywordAt } from '../arguments.ts';
import type { Client } from '../clients/client.ts';
import { redirectIdOf } from '../clients/client-list.ts';
import { CACHING_WORDS, Tracker } from '../clients/tracker.ts';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../errors.ts';
import type { CommandContext } from '../execution/command-context.ts';
import { OK } from '../replies.ts';

/** For one connection. Each is compared with all others. */
const PREFIXES_MAX = 1024;
const FLAGS = ['bcast', 'optin', 'optout', 'noloop'] as const;
const BEFORE_DISABLING =
  'before disabling tracking for this client, and then re-enabling it with a different mode.';

interface Options {
  readonly flags: Set<(typeof FLAGS)[number]>;
  readonly prefixes: string[];
  redirect?: Client;
}

export const TRACKING_SUBCOMMANDS = [
  {
    name: 'tracking',
    syntax:
      '<status: ON|OFF> [REDIRECT client-id:integer] [PREFIX prefix ...] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]',
    // It would run after the transaction's reads, which the client would then cache for ever.
    isForbiddenInMulti: true,
    order: 'alone',
    summary: 'Turns the invalidation messages for a client-side cache on or off.',
    since: '6.0.0',
    begin: tracking,
  },
  {
    name: 'caching',
    syntax: '<mode: YES|NO>',
    summary: 'Decides whether the keys of the next command or transaction are tracked.',
    since: '6.0.0',
    begin: caching,
  },
  {
    name: 'getredir',
    summary: 'Returns the id of the connection that receives the invalidations of this one.',
    since: '6.0.0',
    begin: (context: CommandContext) =>
      context.reply((reply) => reply.integer(redirectIdOf(context.session))),
  },
  {
    name: 'trackinginfo',
    summary: 'Returns the tracking settings of this connection.',
    since: '6.2.0',
    begin: trackingInfo,
  },
] as const;

export const TRACKING_HELP = [
  [
    'TRACKING (ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> ...] [OPTIN] [OPTOUT] [NOLOOP]',
    'Turn the invalidation messages for a client-side cache on or off.',
  ],
  ['CACHING (YES|NO)', 'With OPTIN or OPTOUT, decide whether the next command is tracked.'],
  ['GETREDIR', 'Return the id of the connection that receives the invalidations.'],
  ['TRACKINGINFO', 'Return the tracking settings of this connection.'],
] as const;

function tracking(context: CommandContext, args: RequestArguments): void {
  const options = parseOptions(context, args);
  if (typeof options === 'string') return context.fail(options);
  const status = keywordAt(args, 2);
  if (status === 'ON') return turnOn(context, options);
  if (status !== 'OFF') return context.fail(SYNTAX_ERROR);
  context.session.tracker?.close();
  context.reply(OK);
}

function turnOn(context: CommandContext, options: Options): void {
  const { session, host } = context;
  const { flags, redirect } = options;
  if (isOverHttp(session))
    return context.fail('ERR invalidations cannot be sent over HTTP; use a Redis client, or a watch');
  const problem =
    modeProblem(session.tracker, options) ??
    prefixProblem([...(session.tracker?.prefixes ?? [])], options.prefixes);
  if (problem !== undefined) return context.fail(problem);
  const mode = (['bcast', 'optin', 'optout'] as const).find((flag) => flags.has(flag)) ?? 'default';
  const prefixes = mode === 'bcast' && options.prefixes.length === 0 ? [''] : options.prefixes;
  host.notify.tracking.broadcasts.requireRoom(prefixes);
  const tracker = session.tracker ?? new Tracker(session, host.notify.tracking);
  context.replyWith(
    tracker.configure({ mode, isNoLoop: flags.has('noloop'), redirect }, prefixes).then(() => OK),
  );
}

function isOverHttp({ waitRefusal }: Client): boolean {
  return waitRefusal !== undefined;
}

/** Returns the options, or an error text. */
function parseOptions(context: CommandContext, args: RequestArguments): Options | string {
  const options: Options = { flags: new Set(), prefixes: [] };
  for (let i = 3; i < args.count; i++) {
    const keyword = keywordAt(args, i).toLowerCase();
    const flag = FLAGS.find((each) => each === keyword);
    if (flag !== undefined) options.flags.add(flag);
    else if (++i === args.count) return SYNTAX_ERROR;
    else if (keyword === 'prefix') options.prefixes.push(args.text(i));
    else {
      const problem =
        keyword === 'redirect' ? setRedirect(context, options, integerAt(args, i)) : SYNTAX_ERROR;
      if (problem !== undefined) return problem;
    }
  }
  return options;
}

/** Returns an error text if it cannot. */
function setRedirect({ host }: CommandContext, options: Options, id: number | undefined): string | undefined {
  if (options.redirect !== undefined) return 'ERR A client can only redirect to a single other client';
  if (id === undefined) return NOT_AN_INTEGER;
  const client = host.clients.find(id);
  if (client === undefined || isOverHttp(client))
    return 'ERR The client ID you want redirect to does not exist';
  options.redirect = client;
  return undefined;
}

function modeProblem(tracker: Tracker | undefined, { flags, prefixes }: Options): string | undefined {
  const mode = tracker?.settings.mode;
  const [isBroadcast, isOptIn, isOptOut] = [flags.has('bcast'), flags.has('optin'), flags.has('optout')];
  if (!isBroadcast && prefixes.length > 0) return 'ERR PREFIX option requires BCAST mode to be enabled';
  if (mode !== undefined && isBroadcast !== (mode === 'bcast'))
    return `ERR You can't switch BCAST mode on/off ${BEFORE_DISABLING}`;
  if (isBroadcast && (isOptIn || isOptOut)) return 'ERR OPTIN and OPTOUT are not compatible with BCAST';
  if (isOptIn && isOptOut) return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  if ((isOptIn && mode === 'optout') || (isOptOut && mode === 'optin'))
    return `ERR You can't switch OPTIN/OPTOUT mode ${BEFORE_DISABLING}`;
  return undefined;
}

function prefixProblem(existing: readonly string[], added: readonly string[]): string | undefined {
  if (added.length > 0 && existing.length + added.length > PREFIXES_MAX)
    return `ERR a connection can track at most ${PREFIXES_MAX} prefixes; use shorter ones that cover them`;
  if (added.some(({ length }) => length > KEY_BYTES_MAX))
    return `ERR a prefix must be at most ${KEY_BYTES_MAX} bytes long`;
  for (const [i, prefix] of added.entries()) {
    const overlaps = (other: string) => other.slice(0, prefix.length) === prefix.slice(0, other.length);
    const old = existing.find(overlaps);
    const other = old ?? added.slice(i + 1).find(overlaps);
    const which = old === undefined ? 'another provided' : 'an existing';
    if (other !== undefined)
      return `ERR Prefix '${prefix}' overlaps with ${which} prefix '${other}'. Prefixes for a single client must not overlap.`;
  }
  return undefined;
}

function caching(context: CommandContext, args: RequestArguments): void {
  const { tracker } = context.session;
  if (tracker === undefined)
    return context.fail(
      'ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled',
    );
  const word = keywordAt(args, 2);
  if (word !== 'YES' && word !== 'NO') return context.fail(SYNTAX_ERROR);
  if (word !== CACHING_WORDS[tracker.settings.mode])
    return context.fail(
      `ERR CLIENT CACHING ${word} is only valid when tracking is enabled in ${word === 'YES' ? 'OPTIN' : 'OPTOUT'} mode.`,
    );
  tracker.hasCaching = true;
  context.reply(OK);
}

function trackingInfo(context: CommandContext): void {
  const { tracker } = context.session;
  const flags = tracker === undefined ? ['off'] : flagsOf(tracker);
  const prefixes = [...(tracker?.prefixes ?? [])].sort();
  context.reply((reply) => {
    reply.map(3);
    reply.text('flags');
    reply.set(flags.length);
    for (const flag of flags) reply.text(flag);
    reply.text('redirect');
    reply.integer(redirectIdOf(context.session));
    reply.text('prefixes');
    reply.array(prefixes.length);
    for (const prefix of prefixes) reply.latin1(prefix);
  });
}

function flagsOf({ settings: { mode, isNoLoop }, hasCaching, isRedirectBroken }: Tracker): string[] {
  const word = CACHING_WORDS[mode];
  return [
    'on',
    ...(mode === 'default' ? [] : [mode]),
    ...(hasCaching && word !== undefined ? [`caching-${word.toLowerCase()}`] : []),
    ...(isNoLoop ? ['noloop'] : []),
    ...(isRedirectBroken ? ['broken_redirect'] : []),
  ];
}
