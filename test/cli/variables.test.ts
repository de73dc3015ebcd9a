/** The warnings about unknown `QUORAL_*` variables. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { variableWarnings } from '../../cli/variables.ts';
import { OPTION_SPECS } from '../../src/options/table.ts';
import { projectRoot } from '../support/project-root.ts';
import { kvcli } from './kvcli-run.ts';

const warningsOf = (...names: string[]) =>
  variableWarnings('kvd', Object.fromEntries(names.map((name) => [name, 'secret'])));

t.test('a misspelt variable gets the closest name, and its value is not shown', async (t) => {
  for (const [given, meant] of [
    ['QUORAL_DATA_DIR', 'QUORAL_DATA'],
    ['QUORAL_NODE_NAME', 'QUORAL_NAME'],
    ['QUORAL_READQUORUM', 'QUORAL_READ_QUORUM'],
    ['QUORAL_REPLICA', 'QUORAL_REPLICAS'],
    ['QUORAL_WIEGHT', 'QUORAL_WEIGHT'],
    ['QUORAL_CACHE', 'QUORAL_CACHE_MB'],
    ['QUORAL_HTTP_ADVERTISE_ADDRESS', 'QUORAL_HTTP_ADVERTISE'],
    ['QUORAL_CONFIG_FILE', 'QUORAL_CONFIG'],
    ['quoral_zone', 'QUORAL_ZONE'],
  ] as const) {
    t.strictSame(warningsOf(given), [`unknown variable ${given} is ignored; did you mean ${meant}?`]);
  }
  t.strictSame(warningsOf('QUORAL_PEERS'), [
    'unknown variable QUORAL_PEERS is ignored; see "kvd --help" for the options',
  ]);
});

t.test('no variable that a program or a test reads gets a warning', async (t) => {
  const read = ['cli', 'src', 'test', 'bench'].flatMap((folder) =>
    readdirSync(join(projectRoot(), folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.ts'))
      .flatMap(
        (name) => readFileSync(join(projectRoot(), folder, name), 'utf8').match(/env\.QUORAL_\w+/g) ?? [],
      )
      .map((text) => text.slice('env.'.length)),
  );
  t.ok(read.includes('QUORAL_TESTS'));
  t.strictSame(warningsOf(...read, ...OPTION_SPECS.map(({ variable }) => variable)), []);
  t.strictSame(warningsOf('QUORAL_USER', 'QUORAL_PASSWORD', 'QUORAL_TLS', 'QUORAL_TLS_CA', 'PATH'), []);
});

t.test('empty variables, and those of a Kubernetes service named quoral, get none', async (t) => {
  const env = {
    QUORAL_DATA_DIR: '',
    QUORAL_SERVICE_HOST: '10.0.0.11',
    QUORAL_SERVICE_PORT_HTTP: '8400',
    QUORAL_PORT: 'tcp://10.0.0.11:7400',
    QUORAL_PEERS_PORT_7400_TCP_PROTO: 'tcp',
  };
  t.strictSame(variableWarnings('kvd', env), []);
  t.equal(variableWarnings('kvd', { QUORAL_PORT: '7400' }).length, 1);
});

t.test('kvcli connects with the zone in $QUORAL_ZONE', async (t) => {
  t.equal((await kvcli(['get', 'k'], { env: { QUORAL_ZONE: 'eu' } })).zone, 'eu');
});

t.test('kvcli warns only of misspellings of its own variables', async (t) => {
  const env = { QUORAL_HOST: 'n1:7400', QUORAL_DATA_DIR: '/data', QUORAL_PEERS: 'n2' };
  const warning = 'unknown variable QUORAL_HOST is ignored; did you mean QUORAL_HOSTS?';
  t.strictSame((await kvcli(['set', 'k', 'v'], { env })).output.notes, [`kvcli: warning: ${warning}`]);
  t.strictSame((await kvcli(['--json', 'set', 'k', 'v'], { env })).output.notes, [
    JSON.stringify({ warning }),
  ]);
});
