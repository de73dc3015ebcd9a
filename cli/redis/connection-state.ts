/** What the commands on a Redis connection have changed about it. A command counts only once the node has accepted it. */
import type { Reply } from '../../src/wire/resp/reply-reader.ts';
import type { Endpoint } from '../endpoint.ts';
import type { Settings } from '../session.ts';
import { losslessBytes } from '../text/byte-encoding.ts';

type Words = readonly string[];
export type Quorums = Pick<Settings, 'r' | 'w'>;

interface Login {
  readonly username: string;
  readonly password: string;
}

/** The settings that only the node applies. The match names the setting. */
const NODE_SETTING =
  /^(client (setname|setinfo \S+|no-evict|no-touch|tracking)|quoral (pipeline|multikey))(?= )|^quoral tracking databases/;
const CLUSTER_QUORUMS: Quorums = { r: undefined, w: undefined };

export class ConnectionState {
  /** With the current database and login. A change replaces the object. */
  endpoint: Endpoint;
  quorums: Quorums;
  protocol = 2;
  /** The last command for each {@link NODE_SETTING}. */
  readonly nodeSettings = new Map<string, Words>();
  /** Why the next EXEC must not commit, if the node cannot know. */
  abortReason: string | undefined;
  readonly #initial: Endpoint;
  /** Undefined outside MULTI. */
  #queued: Words[] | undefined;
  #isWatching = false;
  #hasChanged = false;

  constructor(endpoint: Endpoint, { r, w }: Quorums = CLUSTER_QUORUMS) {
    this.endpoint = this.#initial = endpoint;
    this.quorums = { r, w };
  }

  get isInMulti(): boolean {
    return this.#queued !== undefined;
  }

  /** Whether a new connection would do as well. */
  get isInitial(): boolean {
    return !this.#hasChanged && !this.isInMulti && !this.#isWatching;
  }

  onReply(args: Words, reply: Reply): void {
    const name = nameOf(args);
    const queued = this.#queued;
    if (queued !== undefined && name === 'exec') {
      // An EXEC that fails ends the transaction too.
      this.endTransaction();
      if (reply.type === 'array')
        for (const [i, item] of reply.items.entries()) this.onReply(queued[i] ?? [], item);
      return;
    }
    if (reply.type === 'error') return;
    if (name === 'discard') this.endTransaction();
    else if (name === 'reset') this.#reset();
    else if (queued !== undefined) queued.push(args);
    else if (name === 'multi') this.#queued = [];
    else if (name === 'watch') this.#isWatching = true;
    else if (name === 'unwatch') this.endTransaction();
    else if (this.#applySetting(args)) this.#hasChanged = true;
  }

  /** A line has failed without reaching the node. Its transaction must not commit without it. */
  onRefusedLine(): void {
    if (this.isInMulti) this.abortReason ??= 'of previous errors';
  }

  onDisconnect(): void {
    if (this.isInMulti || this.#isWatching) this.abortReason = 'its connection was lost';
  }

  endTransaction(): void {
    this.#queued = undefined;
    this.#isWatching = false;
    this.abortReason = undefined;
  }

  /** Returns whether the command is a setting. */
  #applySetting(args: Words): boolean {
    const name = nameOf(args);
    if (name === 'select') {
      const db = Number(args[1]);
      if (db !== this.endpoint.db) this.endpoint = { ...this.endpoint, db };
    } else if (name === 'auth') this.#logIn(loginIn(args));
    else if (name === 'hello' && args.length > 1) {
      const { login, clientName } = helloOptions(args);
      this.protocol = Number(args[1]);
      if (login !== undefined) this.#logIn(login);
      if (clientName !== undefined) this.#applySetting(['CLIENT', 'SETNAME', clientName]);
    } else if (setsQuorums(args))
      this.quorums = { r: Number(args[2]) || undefined, w: Number(args[3]) || undefined };
    else {
      const [setting] =
        NODE_SETTING.exec(
          args
            .slice(0, 4)
            .map((word) => word.slice(0, 16).toLowerCase())
            .join(' '),
        ) ?? [];
      if (setting === undefined) return false;
      this.nodeSettings.set(setting, args);
    }
    return true;
  }

  #logIn(login: Login | undefined): void {
    this.endpoint = { ...this.endpoint, access: withLogin(this.#initial.access, login) };
  }

  #reset(): void {
    this.endTransaction();
    this.endpoint = { ...this.endpoint, db: this.#initial.db === undefined ? undefined : 0 };
    this.#logIn(undefined);
    this.quorums = CLUSTER_QUORUMS;
    this.protocol = 2;
    this.nodeSettings.clear();
    this.#hasChanged = true;
  }
}

export function nameOf([name = '']: Words): string {
  return name.toLowerCase();
}

export function setsQuorums(args: Words): boolean {
  return args.length === 4 && nameOf(args) === 'quoral' && args[1]!.toLowerCase() === 'level';
}

/** The credentials of an AUTH or a HELLO. */
export function loginIn(args: Words): Login | undefined {
  if (nameOf(args) === 'hello') return helloOptions(args).login;
  if (nameOf(args) !== 'auth') return undefined;
  return { username: args.length > 2 ? args[1]! : 'default', password: args.at(-1)! };
}

/** The same TLS settings with another login, or with none. */
export function withLogin(access: Endpoint['access'], login: Login | undefined): Endpoint['access'] {
  return async () => {
    const { tls } = await access();
    return {
      ...(tls && { tls }),
      ...(login && { username: login.username, password: async () => losslessBytes(login.password) }),
    };
  };
}

function helloOptions(args: Words): { login: Login | undefined; clientName: string | undefined } {
  let login: Login | undefined;
  let clientName: string | undefined;
  for (let i = 2; i < args.length;) {
    const [option = '', first = '', password = ''] = args.slice(i, i + 3);
    const isLogin = option.toLowerCase() === 'auth';
    if (isLogin) login = { username: first, password };
    else clientName = first;
    i += isLogin ? 3 : 2;
  }
  return { login, clientName };
}
