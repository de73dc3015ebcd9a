/** The lines of a prompt or a piped script share one connection's state. */
import { PassThrough, Readable } from 'node:stream';
import t from 'tap';
import { Cluster } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';
import { FakeRedis } from './fake-redis.ts';
import { kvcli as scripted } from './kvcli-run.ts';
import { kvcliWith } from './virtual-kvcli.ts';

const credentials = { clusterSecrets: [Buffer.alloc(32, 's')], passwords: [Buffer.from('root')] };
const cluster = new Cluster({ nodes: ['a'], credentials });
await cluster.until(cluster.start('a'));
await cluster.run(2000);
const env = { QUORAL_HISTORY: `${t.testdir()}/history` };

async function pipe(script: string, ...args: string[]) {
  const input = Readable.from([Buffer.from(script.replaceAll('; ', '\n'))]);
  const { exitCode, text, notes } = await kvcliWith(cluster, ['-h', 'a:7400', ...args], {
    input,
    env: { QUORAL_PASSWORD: 'root' },
  });
  return { exitCode, printed: text.trim().replaceAll('\n', ' '), said: notes.join('\n') };
}

/** Each script starts with `k` set to `zero` in database 0, and must leave it so. An error means exit code 2. */
type Case = [script: string, printed: string | RegExp, error?: RegExp | undefined, args?: string[]];

const CASES: Case[] = [
  ['select 1; set k one; redis get k; flushdb; dbsize', 'OK one OK 0'],
  ['get k; select 2; set k two; get k; select 0; get k', 'zero OK two OK zero'],
  ['select 3; set k ff; get k', 'OK ff', undefined, ['--hex']],
  [
    'set k four; reset; del k; auth root; get k; redis get k',
    'RESET OK zero zero',
    /AUTH_REQUIRED/,
    ['--db', '4'],
  ],
  ['multi; del k; discard; get k', 'OK QUEUED OK zero'],
  ['multi; del k; reset; auth root; get k', 'OK QUEUED RESET OK zero'],
  ['multi; set n 1 --ttl 1m; ttl n; incr n 5; decr n; expire n 2m; ttl n; exec', /QUEUED OK 60 6 5 1 120$/],
  ['multi; select 5; exec; set k five; redis get k', 'OK QUEUED OK five'],
  ['multi; select 5; discard; get k; redis get k', 'OK QUEUED OK zero zero'],
  ['redis watch w; set w 1; multi; del k; exec', 'OK OK QUEUED'],
  ['multi; incr k; exec', /not an integer/, /^$/],
  ['multi; del k; exec now; get k; redis get k', 'OK QUEUED zero zero', /EXECABORT/],
  ...[
    'status',
    'user list',
    'del k --if-version none',
    'set k -',
    'subscribe c',
    'gte k',
    'get "k',
    'hset h',
    '--hex get k',
    '-w 1 del k',
  ].map((line): Case => [`multi; del k; ${line}; exec; redis get k`, 'OK QUEUED zero', /\n.*EXECABORT/]),
  ['multi; del k', 'OK QUEUED', /ended inside MULTI/],
  ['select 16; flushdb', '', /before line 2, because SELECT failed/],
  ['multi; del k; discard', '', /before line 2, because MULTI failed/, ['--hex']],
  ['select 1; redis quit; del k', 'OK OK', /before line 3, because the connection was lost/],
  ['multi; redis quit; del k; exec', 'OK OK', /before line 3/],
  ['select 1; redis quit; # the end; exit', 'OK OK'],
  ['redis quit; redis get k', 'OK zero'],
  ['-r 1 quoral level; quoral level; quoral level 1 0; quoral level', '1 1 0 1 OK 1 0', undefined, ['-w1']],
  ['redis --resp3 client info; client info; hello 3; client info', /resp=3.*resp=2.*resp=3/],
  ['hello 3; client tracking on; redis get t; set t 1; get t; ping', /invalidate t PONG$/],
  ['auth reader pw; get k; del k; acl whoami', 'OK zero reader', /PERMISSION_DENIED/],
  ['get k; hello 2 setname auth auth reader pw; del k', /^zero server/, /PERMISSION_DENIED/],
  ['auth reader pw; auth reader no; del k; acl whoami', 'OK reader', /WRONGPASS.*PERMISSION_DENIED/s],
  ['ping; hello 2 auth reader pw oops; acl whoami', 'PONG default', /Syntax error/],
  ['auth nobody no; acl whoami', 'reader', /WRONGPASS/, ['-h', 'quoral://reader:pw@a:7400']],
  ['auth reader pw; get k', 'OK zero', undefined, ['-h', 'quoral://reader:old@a:7400']],
  ['auth reader pw; multi; get k; exec; redis get k', 'OK OK QUEUED zero', /EXECABORT/],
];

t.test('a piped script', async (t) => {
  t.matchStrict(await pipe('acl setuser reader on >pw ~* +@all -@write -exec'), { said: /^$/ });
  const observer = await RespClient.connect(cluster, 'a');
  await observer.lines('AUTH root');
  for (const [script, expected, error, args = []] of CASES) {
    await observer.lines('SET k zero');
    const result = await pipe(script, ...args);
    const printed = typeof expected === 'string' ? new RegExp(`^${expected}$`) : expected;
    const left = String(await observer.lines('GET k'));
    t.matchStrict(
      { ...result, left },
      { printed, said: error ?? /^$/, exitCode: error ? 2 : 0, left: /zero/ },
      script,
    );
  }
});

t.test('the extra replies of UNSUBSCRIBE do not reach the next line', async (t) => {
  t.matchStrict(await pipe('client setname me; unsubscribe a b; client getname'), {
    exitCode: 0,
    printed: / me$/,
  });
});

t.test('a prompt restores its state on a new connection, except for a transaction', async (t) => {
  const cases: [typed: string, sent: string, said: RegExp][] = [
    [
      'auth u p; select 1; quoral multikey atomic; echo cut; flushdb',
      'AUTH u p; SELECT 1; quoral multikey atomic; flushdb',
      /CONNECTION_LOST/,
    ],
    ['multi; echo cut; del k; unlink k; exec; time', 'PING; time', /lost with its.*EXECABORT/],
    ['redis watch k; echo cut; multi; del k; exec', 'PING; multi; del k; DISCARD', /EXECABORT.*was lost/],
    ['multi; exec cut; time', 'PING; time', /may have happened/],
  ];
  for (const [typed, sent, said] of cases) {
    const network = new FakeRedis(([, word]) => (word === 'cut' ? null : '+OK\r\n'));
    const stream = Object.assign(new PassThrough().end(`${typed.replaceAll('; ', '\r')}\r`), { isTTY: true });
    const { output } = await scripted([], { network, stream, env, isTerminal: true });
    t.equal(
      network.commands
        .map((words) => words.join(' '))
        .join('; ')
        .split('cut; ')[1],
      sent,
      typed,
    );
    t.matchStrict(output.notes.join(), said);
    t.equal(network.open, 0);
  }
});
