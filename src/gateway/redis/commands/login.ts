/**
 * AUTH and HELLO. Both run alone, so every earlier command has ended before the user changes, and no later one starts
 * until the password has been checked.
 */
import { REDIS_VERSION } from '../../../base/redis-version.ts';
import { DEFAULT_PRINCIPAL } from '../../../service/access/principal.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { errorArgumentAt, integerAt, keywordAt, userNameAt } from '../arguments.ts';
import { CLIENT_NAME_ERROR, isFieldText } from '../clients/client-text.ts';
import { SYNTAX_ERROR } from '../errors.ts';
import type { CommandContext } from '../execution/command-context.ts';
import { OK } from '../replies.ts';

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
  const options = parseOptions(context, args);
  if (typeof options === 'string') return context.fail(options);
  const { session } = context;
  const finish = () => finishHello(context, version, options.name);
  // This waits only for a login, because `LoginGate` holds back further input only while one is pending.
  if (options.authAt === undefined) return finish();
  session.store.access
    .logIn(userNameAt(args, options.authAt), args.copy(options.authAt + 1))
    .then(finish, (error: unknown) => context.failWith(error))
    .catch(session.faults.onFault);
}

interface HelloOptions {
  /** The index of the user's name, which the password follows. */
  authAt?: number;
  name?: string;
}

/** Returns an error text if any option is invalid, so that none takes effect. */
function parseOptions({ host }: CommandContext, args: RequestArguments): HelloOptions | string {
  const options: HelloOptions = {};
  for (let i = 2; i < args.count; i += 2) {
    const option = keywordAt(args, i);
    if (option === 'AUTH' && i + 2 < args.count) options.authAt = ++i;
    else if (option === 'SETNAME' && i + 1 < args.count) {
      options.name = args.text(i + 1);
      if (!isFieldText(options.name)) return CLIENT_NAME_ERROR;
    } else {
      // A misplaced argument may be a password.
      const shown = host.service.authenticator.hasPassword ? '...' : errorArgumentAt(args, i);
      return `ERR Syntax error in HELLO option '${shown}'`;
    }
  }
  return options;
}

function finishHello(context: CommandContext, protocol: 2 | 3, name = context.session.name): void {
  const { host, session } = context;
  if (!session.store.access.isLoggedIn) return context.fail(HELLO_NEEDS_LOGIN);
  session.protocol = protocol;
  session.name = name;
  context.reply((reply) =>
    reply.value({
      server: host.helloServer,
      version: REDIS_VERSION,
      proto: protocol,
      id: session.id,
      ...(session.sentinelAddress === undefined
        ? { mode: session.clusterView === undefined ? 'standalone' : 'cluster', role: 'master' }
        : { mode: 'sentinel' }),
      modules: [],
    }),
  );
}
