/**
 * One application for each client library, which connects with the manual's snippet. In round `n` it increments the new key `<id>:<n>`,
 * asks which node it uses, and publishes `n` to its own subscriber. It ignores errors, and never creates another client.
 */
import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { compileFunction } from 'node:vm';
import { Redis, type RedisOptions } from 'ioredis';
import { createSentinel } from 'redis';
import type { Test } from 'tap';
import { splitAddress } from '../../../src/ports/network.ts';
import { codeBlocks, readPage } from '../../docs/pages.ts';
import { inFull } from '../../support/long.ts';
import { Tool } from '../tools.ts';

export interface Setup {
  /** The start of all keys and channels. */
  readonly prefix: string;
  readonly sentinels: readonly string[];
  readonly pythonPackages: string;
  readonly security?: { readonly username: string; readonly password: string; readonly caFile: string };
}

export interface Application {
  readonly id: string;
  /** The rounds whose write was acknowledged, the numbers of the nodes that answered, or the rounds whose message arrived. */
  seen(event: 'wrote' | 'node' | 'heard'): number[];
}

interface Commands {
  incr(key: string): Promise<unknown>;
  info(section: string): Promise<unknown>;
  publish(channel: string, message: string): Promise<unknown>;
}

type Connect = (
  t: Test,
  setup: Setup,
  channel: string,
  onMessage: (text: string) => void,
) => Promise<Commands>;
type SentinelOptions = Parameters<typeof createSentinel>[0];

const PAUSE_MS = inFull(25, 75);
const ignore = (): void => {};

const PYTHON = `
import itertools, json, os, sys, threading, time
name, snippet, setup = sys.argv[1], sys.argv[2], json.loads(sys.argv[3])
sys.path.insert(0, setup["pythonPackages"])
import redis

def Sentinel(_, **options):
    if login := setup.get("security"):
        options.update(ssl=True, ssl_ca_certs=login.pop("caFile"), **login)
        options["sentinel_kwargs"] = dict(options)
    return redis.Sentinel([(host, int(port)) for host, port in (s.split(":") for s in setup["sentinels"])], **options)

def report(event, number):
    os.write(1, f"{event} {int(number)}\\n".encode())

def repeat(step):
    for n in itertools.count():
        try:
            step(n)
        except redis.RedisError:
            pass
        time.sleep(${PAUSE_MS / 1000})

def listen(_):
    subscriber.ping()
    while message := subscriber.get_message(timeout=3):
        if message["type"] == "message":
            report("heard", message["data"])
        elif message["type"] == "pong":
            return
    subscriber.connection.disconnect()

def write(n):
    client.incr(f"{name}:{n}")
    report("wrote", n)
    report("node", client.info("server")["node_name"][1:])
    client.publish(name, n)

client = eval(snippet)
subscriber = client.pubsub()
subscriber.subscribe(name)
threading.Thread(target=repeat, args=[listen], daemon=True).start()
repeat(write)
`;

/** They run until the test ends. */
export async function startApplications(t: Test, setup: Setup): Promise<Application[]> {
  const id = `${setup.prefix}:redis-py`;
  const python = new Tool(t, 'python3', [
    '-c',
    PYTHON,
    id,
    snippet('python', 'master_for'),
    JSON.stringify(setup),
  ]);
  await python.says(/wrote/);
  return [
    application(id, () => python.stdout),
    await start(t, setup, 'ioredis', connectIoredis),
    await start(t, setup, 'node-redis', connectNodeRedis),
  ];
}

function application(id: string, log: () => string): Application {
  return {
    id,
    seen: (event) => [...log().matchAll(new RegExp(`${event} (\\d+)\n`, 'g'))].map(([, n]) => Number(n)),
  };
}

async function start(t: Test, setup: Setup, library: string, connect: Connect): Promise<Application> {
  const id = `${setup.prefix}:${library}`;
  const log: string[] = [];
  const client = await connect(t, setup, id, (n) => log.push(`heard ${n}\n`));
  const running = new AbortController();
  t.teardown(() => running.abort());
  const round = async (n: number) => {
    await client.incr(`${id}:${n}`);
    log.push(`wrote ${n}\n`);
    log.push(`node ${/node_name:n(\d+)/.exec(String(await client.info('server')))![1]}\n`);
    await client.publish(id, String(n));
  };
  void (async () => {
    for (let n = 0; !running.signal.aborted; n++) await Promise.allSettled([round(n), delay(PAUSE_MS)]);
  })();
  return application(id, () => log.join(''));
}

const connectIoredis: Connect = async (t, { sentinels, security }, channel, onMessage) => {
  const tls = security && { ca: readFileSync(security.caFile) };
  const secure = security &&
    tls && {
      username: security.username,
      password: security.password,
      tls,
      enableTLSForSentinelMode: true,
      sentinelUsername: security.username,
      sentinelPassword: security.password,
      sentinelTLS: tls,
    };
  // `new Object(options)` returns the options.
  const options: Pick<RedisOptions, 'name'> = compileFunction(`return ${snippet('js', 'new Redis')}`, [
    'Redis',
  ])(Object);
  const open = () => {
    const client = new Redis({
      ...options,
      ...secure,
      sentinels: sentinels.map((address) => splitAddress(address)),
    });
    t.teardown(() => client.disconnect());
    return client.on('error', ignore);
  };
  const subscriber = open().on('message', (_, text) => onMessage(text));
  await subscriber.subscribe(channel);
  // The socket timeout runs only while a reply is due, so a silent subscriber would stay on a frozen node.
  const pings = setInterval(() => subscriber.ping().catch(ignore), 1000);
  t.teardown(() => clearInterval(pings));
  const client = open();
  // Starting node-redis blocks this process, which on a busy machine would time out a discovery in flight.
  await client.info('server');
  return client;
};

const connectNodeRedis: Connect = async (t, { sentinels, security }, channel, onMessage) => {
  const secure = (options: SentinelOptions['nodeClientOptions']) =>
    security === undefined
      ? options
      : {
          ...options,
          username: security.username,
          password: security.password,
          socket: { ...options?.socket, tls: true, ca: readFileSync(security.caFile) },
        };
  const create = (options: SentinelOptions) =>
    createSentinel({
      ...options,
      sentinelRootNodes: sentinels.map((address) => splitAddress(address)),
      nodeClientOptions: secure(options.nodeClientOptions),
      sentinelClientOptions: secure(options.sentinelClientOptions),
    } as SentinelOptions);
  const run = compileFunction(snippet('js', 'createSentinel').replace('await', 'return'), [
    'createSentinel',
    'console',
  ]);
  const client: ReturnType<typeof create> = await run(create, { error: ignore });
  t.teardown(() => client.destroy());
  await client.subscribe(channel, onMessage);
  return client;
};

function snippet(language: string, marker: string): string {
  return codeBlocks(readPage('cli/docs/failover.md'), language).find((code) => code.includes(marker))!;
}
