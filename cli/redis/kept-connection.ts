/**
 * The connection that carries the Redis commands of one run of kvcli. It opens on first use, and again after a loss. A
 * command is sent only once the connection has the state that earlier commands have set. A transaction cannot be restored,
 * so after a loss it fails as a whole.
 */
import { REQUEST_TIMEOUT_MS_DEFAULT } from '../../src/base/limits.ts';
import type { Reply } from '../../src/wire/resp/reply-reader.ts';
import type { RedisSender, SendOptions, Session } from '../session.ts';
import { UsageError } from '../usage-error.ts';
import type { RedisConnection } from './connection.ts';
import {
  type ConnectionState,
  loginIn,
  nameOf,
  type Quorums,
  setsQuorums,
  withLogin,
} from './connection-state.ts';
import { errorOfReply } from './error-reply.ts';
import { requestCommand } from './long-request.ts';
import { openSessionRedis } from './open.ts';

type Words = readonly string[];

/** An open connection and its settings on the node, which the options of one line can make differ from the state. */
interface Link {
  readonly connection: RedisConnection;
  db: number;
  protocol: number;
  level: string;
  /** The state's node settings that this connection still lacks. */
  readonly missing: Map<string, Words>;
}

const NEW_LINK = { db: 0, protocol: 2, level: '0 0' };

export class KeptConnection implements RedisSender {
  readonly #state: ConnectionState;
  #link: Link | undefined;
  /** Passes each command's interrupt on to the connection, which outlives the command. */
  #interrupt = new AbortController();
  #hasLostState = false;
  /** Undefined between commands. */
  #onPush: SendOptions['onPush'] | undefined;
  readonly #unshown: Reply[] = [];

  constructor(state: ConnectionState) {
    this.#state = state;
  }

  get isOpen(): boolean {
    return this.#link?.connection.isOpen === true;
  }

  /** Whether a connection has ended after a command had changed its state. */
  hasLostState(): boolean {
    if (!this.isOpen) this.close();
    return this.#hasLostState;
  }

  async send(session: Session, args: Words, { resp3, onPush }: SendOptions): Promise<Reply> {
    if (!this.isOpen || this.#interrupt.signal.aborted) {
      this.close();
      this.#interrupt = new AbortController();
    }
    const interrupt = () => this.#interrupt.abort();
    session.signal.addEventListener('abort', interrupt);
    if (session.signal.aborted) interrupt();
    this.#onPush = onPush;
    for (const push of this.#unshown.splice(0)) onPush(push);
    this.#link?.connection.resume();
    try {
      if (this.#state.isInMulti) return await this.#sendInMulti(session, args, resp3);
      return await this.#sendAlone(session, args, resp3 ? 3 : this.#state.protocol);
    } finally {
      this.#onPush = undefined;
      session.signal.removeEventListener('abort', interrupt);
    }
  }

  close(): void {
    if (this.#link === undefined) return;
    this.#link.connection.close();
    this.#link = undefined;
    this.#hasLostState ||= !this.#state.isInitial;
    this.#state.onDisconnect();
  }

  async #sendAlone(session: Session, args: Words, protocol: number): Promise<Reply> {
    const name = nameOf(args);
    if (name === 'reset' || loginIn(args) !== undefined) return this.#changeUser(session, args);
    if (this.#link === undefined) {
      const greeting = await this.#open(session, protocol);
      if (protocol === 3 && greeting.type === 'error') return greeting;
    }
    const link = this.#link!;
    // A user who may not use the current database can still leave it.
    const db = name === 'select' ? link.db : (session.db ?? 0);
    return (await this.#prepare(session, link, { db, protocol })) ?? this.#request(session, link, args);
  }

  /** Needs neither the previous login nor the settings, which the node may refuse until the user has changed. */
  async #changeUser(session: Session, args: Words): Promise<Reply> {
    const isNew = this.#link === undefined;
    if (isNew) await this.#open({ ...session, access: withLogin(session.access, undefined) }, 2);
    const reply = await this.#request(session, this.#link!, args);
    if (reply.type !== 'error') return reply;
    // HELLO logs in before it checks its later options.
    const mayHaveLoggedIn = nameOf(args) === 'hello' && errorOfReply(reply.bytes).code !== 'AUTH_FAILED';
    if (isNew || mayHaveLoggedIn) this.close();
    return reply;
  }

  async #sendInMulti(session: Session, args: Words, resp3: boolean): Promise<Reply> {
    const [state, link, name] = [this.#state, this.#link, nameOf(args)];
    const { abortReason } = state;
    if (abortReason !== undefined && (name === 'exec' || name === 'discard')) {
      const discarded = link && (await this.#request(session, link, ['DISCARD']));
      if (discarded?.type === 'error') this.close();
      state.endTransaction();
      return name === 'exec'
        ? { type: 'error', bytes: Buffer.from(`EXECABORT Transaction discarded because ${abortReason}.`) }
        : { type: 'status', bytes: Buffer.from('OK') };
    }
    if (link === undefined)
      throw new UsageError('the transaction was lost with its connection', { advice: 'end it with DISCARD' });
    const hasOwnLevel = ![link.level, levelOf(state.quorums)].includes(levelOf(session.settings));
    if (hasOwnLevel || (resp3 && link.protocol !== 3))
      throw new UsageError('-r, -w and --resp3 cannot change inside MULTI', {
        advice: 'put them before MULTI, on its line',
      });
    return this.#request(session, link, args);
  }

  /** Returns the reply to the greeting. */
  async #open(session: Session, protocol: number): Promise<Reply> {
    const { connection, reply } = await openSessionRedis(
      { ...session, signal: this.#interrupt.signal },
      { greeting: protocol === 3 ? ['HELLO', '3'] : undefined, onPush: (push) => this.#receive(push) },
    );
    this.#link = { ...NEW_LINK, connection, missing: new Map(this.#state.nodeSettings) };
    if (reply.type !== 'error') this.#link.protocol = protocol;
    return reply;
  }

  /** Sends the settings that the connection lacks, one at a time. Returns the first refusal. */
  async #prepare(
    { settings }: Session,
    link: Link,
    { db, protocol }: Pick<Link, 'db' | 'protocol'>,
  ): Promise<Reply | undefined> {
    const { timeoutMs = REQUEST_TIMEOUT_MS_DEFAULT } = settings;
    const level = levelOf(settings);
    const commands: Words[] = [];
    if (link.protocol !== protocol) commands.push(['HELLO', String(protocol)]);
    if (link.db !== db) commands.push(['SELECT', String(db)]);
    if (link.level !== level) commands.push(['QUORAL', 'LEVEL', ...level.split(' ')]);
    for (const command of commands) {
      const reply = await link.connection.request(command, timeoutMs);
      if (reply.type === 'error') return reply;
      recordOn(link, command);
    }
    for (const [setting, command] of link.missing) {
      const reply = await link.connection.request(command, timeoutMs);
      link.missing.delete(setting);
      if (reply.type !== 'error') continue;
      this.#state.nodeSettings.delete(setting);
      throw new UsageError(
        `cannot restore ${setting.toUpperCase()} on a new connection: ${errorOfReply(reply.bytes).message}`,
        {
          advice: 'repeat the command to run it without that setting',
        },
      );
    }
    return undefined;
  }

  async #request(session: Session, link: Link, args: Words): Promise<Reply> {
    const [state, name] = [this.#state, nameOf(args)];
    const wasInMulti = state.isInMulti;
    const reply = await requestCommand(session, link.connection, args).catch((error: unknown) => {
      // A late reply would be taken for that of the next command.
      this.close();
      // The transaction may have committed, so a second EXEC must not call it discarded.
      if (wasInMulti && name === 'exec') state.endTransaction();
      throw error;
    });
    state.onReply(args, reply);
    if (wasInMulti) link.db = state.endpoint.db ?? 0;
    if (!state.isInMulti && reply.type !== 'error') recordOn(link, args);
    const { hasExtra } = link.connection;
    if (hasExtra) session.output.note('kvcli: the node sent additional replies, which are not shown');
    if (hasExtra || name === 'quit') this.close();
    return reply;
  }

  /** Between commands, the backlog of push messages stays on the node, which bounds it. */
  #receive(push: Reply): void {
    if (this.#onPush !== undefined) return this.#onPush(push);
    this.#unshown.push(push);
    this.#link?.connection.pause();
  }
}

function levelOf({ r = 0, w = 0 }: Quorums): string {
  return `${r} ${w}`;
}

/** @param args a command that the node has executed. */
function recordOn(link: Link, args: Words): void {
  const name = nameOf(args);
  if (name === 'select') link.db = Number(args[1]);
  else if (name === 'hello' && args.length > 1) link.protocol = Number(args[1]);
  else if (setsQuorums(args)) link.level = args.slice(2).join(' ');
  else if (name === 'reset') Object.assign(link, NEW_LINK).missing.clear();
}
