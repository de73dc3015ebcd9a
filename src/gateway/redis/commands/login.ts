/**
 * AUTH and HELLO. Both run alone, so every earlier command has ended before the user changes, and no later one starts
 * until the password has been checked.
 */
import { DEFAULT_PRINCIPAL } from '../../../service/access/principal.js';
import type { RequestArguments } from '../../../wire/resp/request-parser.js';
import { errorArgumentAt, integerAt, keywordAt, userNameAt } from '../arguments.js';
import { CLIENT_NAME_ERROR, isFieldText } from '../clients/client-text.js';
import { SYNTAX_ERROR } from '../errors.js';
import type { CommandContext } from '../execution/command-context.js';
import { redisVersionAt } from '../redis-version.js';
import { OK } from '../replies.js';

const NO_PASSWORD =
  'ERR AUTH <password> called without any password configured for the default user. ' +
  'Are you sure your configuration is correct?';
const HELLO_NEEDS_LOGIN =
  'NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> option ' +
  'can be used to authenticate the client and select the RESP protocol version at the same time';

export function auth(context: CommandContext, args: RequestArguments): void {
  if (args.count > 3) return context.fail(SYNTAX_ERROR);
  if (args.count === 2 && !context.host.service.authenticator.hasPassword) return context.fail(NO_PASSWORD);
  const name = args.count === 2 ? DEFAULT_PRINCIPAL.name : userNameAt(args, 1);
  context.replyWith(context.session.store.access.logIn(name, args.view(args.count - 1)).then(() => OK));
}

export function hello(context: CommandContext, args: RequestArguments): void {
  if (args.count === 1) return finishHello(context, context.session.protocol);
  const version = integerAt(args, 1);
  if (version === undefined) return context.fail('ERR Protocol version is not an integer or out of range');
  if (version !== 2 && version !== 3) return context.fail('NOPROTO unsupported protocol version');
  applyOptions(context, args.clone(), 2, version);
}

/**
 * As in Redis, AUTH and SETNAME take effect even if a later option is invalid. The protocol version does not.
 * This waits only for a login, because `LoginGate` holds back further input only while one is pending.
 */
function applyOptions(context: CommandContext, args: RequestArguments, from: number, protocol: 2 | 3): void {
  const { session, host } = context;
  for (let i = from; i < args.count; i += 2) {
    const option = keywordAt(args, i);
    if (option === 'AUTH' && i + 2 < args.count) {
      return void session.store.access
        .logIn(userNameAt(args, i + 1), args.view(i + 2))
        .then(
          () => applyOptions(context, args, i + 3, protocol),
          (error: unknown) => context.failWith(error),
        )
        .catch(session.faults.onFault);
    }
    if (option !== 'SETNAME' || i + 1 === args.count) {
      // A misplaced argument may be a password.
      const shown = host.service.authenticator.hasPassword ? '...' : errorArgumentAt(args, i);
      return context.fail(`ERR Syntax error in HELLO option '${shown}'`);
    }
    const name = args.text(i + 1);
    if (!isFieldText(name)) return context.fail(CLIENT_NAME_ERROR);
    session.name = name;
  }
  finishHello(context, protocol);
}

function finishHello(context: CommandContext, protocol: 2 | 3): void {
  const { host, session } = context;
  if (!session.store.access.isLoggedIn) return context.fail(HELLO_NEEDS_LOGIN);
  session.protocol = protocol;
  context.reply((reply) =>
    reply.value({
      server: host.helloServer,
      version: redisVersionAt(host.service.featureLevel).text,
      proto: protocol,
      id: session.id,
      ...(session.sentinelAddress === undefined
        ? { mode: 'standalone', role: 'master' }
        : { mode: 'sentinel' }),
      modules: [],
    }),
  );
}
