import { writeFileSync } from 'node:fs';
import { test } from 'tap';
import { readConfigFile } from '../../cli/node/config-file.ts';
import { type OptionSources, resolveNodeOptions } from '../../cli/node/node-options.ts';
import { OPTION_SPECS, type OptionKey } from '../../src/options/table.ts';

function resolve(sources: Partial<OptionSources> & { content?: unknown }) {
  const { content, commandLine = {}, environment = {} } = sources;
  const file = content === undefined ? undefined : { path: 'node.json', content };
  return resolveNodeOptions({ commandLine: { name: 'n1', ...commandLine }, environment, file });
}

test('defaults', async (t) => {
  t.strictSame(resolve({}), {
    name: 'n1',
    listen: '127.0.0.1:7400',
    http: '',
    httpAdvertise: [],
    httpKeepAlive: 65,
    data: './data/n1',
    join: [],
    bootstrap: false,
    bootstrapExpect: 0,
    founderWait: 2,
    weight: 1,
    zone: '',
    replicas: 3,
    readQuorum: 0,
    writeQuorum: 0,
    fsync: 'always',
    storage: 'auto',
    advertise: '',
    tombstoneGrace: 60,
    excuseAfter: 60,
    autoRemoveAfter: 0,
    holdFeatureLevel: false,
    forkCluster: '',
    restored: false,
    reclaimIdentity: false,
    sentinelName: 'mymaster',
    redisClientList: 'cluster',
    redisHelloServer: 'quoral',
    redisClusterListen: '',
    redisClusterAdvertise: '',
    sentinelListen: '',
    sentinelAdvertise: '',
    disconnectWhenCutOff: false,
    redisPipeline: 'auto',
    redisMultikey: 'auto',
    clusterSecretFile: '',
    passwordFile: '',
    tlsCert: '',
    tlsKey: '',
    tlsCa: '',
    allowNoPassword: false,
    authOptional: false,
    publicMetrics: false,
    tlsClientAuth: false,
    tlsOptional: false,
    cacheMb: 'auto',
    nodesPerHost: 1,
    maxMemory: 'auto',
    memoryReserve: 0,
    maxCollectionSize: 512 * 2 ** 20,
    maxTransactionKeys: 0,
    maxTransactionSize: 0,
    maxTransactionTime: 600,
    maxScriptSteps: 200_000_000,
    logLevel: 'info',
  });
});

test('flags and variables are named after the option', async (t) => {
  const names = Object.fromEntries(OPTION_SPECS.map(({ key, flag, variable }) => [key, [flag, variable]]));
  t.strictSame(names.readQuorum, ['--read-quorum', 'QUORAL_READ_QUORUM']);
  t.strictSame(names.cacheMb, ['--cache-mb', 'QUORAL_CACHE_MB']);
  t.strictSame(names.name, ['--name', 'QUORAL_NAME']);
});

// Each option with a different, valid value for each source, as typed and as it comes out.
const samples: Record<OptionKey, { typed: [string, string, unknown]; parsed: [unknown, unknown, unknown] }> =
  {
    name: { typed: ['a', 'b', 'c'], parsed: ['a', 'b', 'c'] },
    listen: { typed: ['a:1', 'b:2', 'c:3'], parsed: ['a:1', 'b:2', 'c:3'] },
    advertise: { typed: ['a:1', 'b:2', 'c:3'], parsed: ['a:1', 'b:2', 'c:3'] },
    http: { typed: ['a:1', 'b:2', 'c:3'], parsed: ['a:1', 'b:2', 'c:3'] },
    httpAdvertise: { typed: ['a:1,b:2', 'c:3', ['d:4']], parsed: [['a:1', 'b:2'], ['c:3'], ['d:4']] },
    httpKeepAlive: { typed: ['1', '620', 86_400], parsed: [1, 620, 86_400] },
    data: { typed: ['/a', '/b', '/c'], parsed: ['/a', '/b', '/c'] },
    join: { typed: ['a:1, b:2', 'c:3', ['d:4', 'e:5']], parsed: [['a:1', 'b:2'], ['c:3'], ['d:4', 'e:5']] },
    bootstrap: { typed: ['true', 'false', true], parsed: [true, false, true] },
    // Other values must match --join, and have their own test.
    bootstrapExpect: { typed: ['0', '0', 0], parsed: [0, 0, 0] },
    founderWait: { typed: ['0', '0.5', 30], parsed: [0, 0.5, 30] },
    weight: { typed: ['0', '1.5', 100], parsed: [0, 1.5, 100] },
    zone: { typed: ['a', 'b', 'c'], parsed: ['a', 'b', 'c'] },
    replicas: { typed: ['1', '5', 7], parsed: [1, 5, 7] },
    readQuorum: { typed: ['1', '2', 3], parsed: [1, 2, 3] },
    writeQuorum: { typed: ['1', '2', 3], parsed: [1, 2, 3] },
    fsync: { typed: ['always', 'never', 'everysec'], parsed: ['always', 'never', 'everysec'] },
    storage: { typed: ['memory', 'auto', 'log'], parsed: ['memory', 'auto', 'log'] },
    tombstoneGrace: { typed: ['15', '60', 3600], parsed: [15, 60, 3600] },
    excuseAfter: { typed: ['0', '15', 3600], parsed: [0, 15, 3600] },
    autoRemoveAfter: { typed: ['0', '60', 3600], parsed: [0, 60, 3600] },
    holdFeatureLevel: { typed: ['true', 'false', true], parsed: [true, false, true] },
    forkCluster: { typed: ['a', 'b', 'c'], parsed: ['a', 'b', 'c'] },
    restored: { typed: ['true', 'false', true], parsed: [true, false, true] },
    reclaimIdentity: { typed: ['true', 'false', true], parsed: [true, false, true] },
    redisClusterListen: { typed: ['r:1', 'r:2', 'r:3'], parsed: ['r:1', 'r:2', 'r:3'] },
    redisClusterAdvertise: { typed: ['q:1', 'q:2', 'q:3'], parsed: ['q:1', 'q:2', 'q:3'] },
    sentinelListen: { typed: ['s:1', 's:2', 's:3'], parsed: ['s:1', 's:2', 's:3'] },
    sentinelAdvertise: { typed: ['s:1', 's:2', 's:3'], parsed: ['s:1', 's:2', 's:3'] },
    redisClientList: { typed: ['cluster', 'node', 'cluster'], parsed: ['cluster', 'node', 'cluster'] },
    redisHelloServer: { typed: ['redis', 'quoral', 'redis'], parsed: ['redis', 'quoral', 'redis'] },
    sentinelName: { typed: ['a', 'b', 'c'], parsed: ['a', 'b', 'c'] },
    disconnectWhenCutOff: { typed: ['true', 'false', true], parsed: [true, false, true] },
    redisPipeline: { typed: ['strict', 'fenced', 'strict'], parsed: ['strict', 'fenced', 'strict'] },
    redisMultikey: {
      typed: ['atomic', 'independent', 'atomic'],
      parsed: ['atomic', 'independent', 'atomic'],
    },
    clusterSecretFile: { typed: ['/a', '/b', '/c'], parsed: ['/a', '/b', '/c'] },
    passwordFile: { typed: ['/a', '/b', '/c'], parsed: ['/a', '/b', '/c'] },
    tlsCert: { typed: ['/a', '/b', '/c'], parsed: ['/a', '/b', '/c'] },
    tlsKey: { typed: ['/a', '/b', '/c'], parsed: ['/a', '/b', '/c'] },
    tlsCa: { typed: ['/a', '/b', '/c'], parsed: ['/a', '/b', '/c'] },
    allowNoPassword: { typed: ['true', 'false', true], parsed: [true, false, true] },
    authOptional: { typed: ['true', 'false', true], parsed: [true, false, true] },
    publicMetrics: { typed: ['true', 'false', true], parsed: [true, false, true] },
    tlsClientAuth: { typed: ['true', 'false', true], parsed: [true, false, true] },
    tlsOptional: { typed: ['true', 'false', true], parsed: [true, false, true] },
    cacheMb: { typed: ['0', 'auto', 2], parsed: [0, 'auto', 2] },
    nodesPerHost: { typed: ['2', '3', 4], parsed: [2, 3, 4] },
    maxMemory: { typed: ['1.5GiB', 'off', 200_000_000], parsed: [1.5 * 2 ** 30, 0, 200_000_000] },
    memoryReserve: { typed: ['64MiB', '0', 2 ** 21], parsed: [2 ** 26, 0, 2 ** 21] },
    maxCollectionSize: { typed: ['1GiB', '1.5MB', 1024], parsed: [2 ** 30, 1_500_000, 1024] },
    maxTransactionKeys: { typed: ['100', '0', 200], parsed: [100, 0, 200] },
    maxTransactionSize: { typed: ['64MiB', '0', 1024], parsed: [2 ** 26, 0, 1024] },
    maxTransactionTime: { typed: ['10', '20', 30], parsed: [10, 20, 30] },
    maxScriptSteps: { typed: ['20000000', '30000000', 4e9], parsed: [2e7, 3e7, 4e9] },
    logLevel: { typed: ['debug', 'warn', 'error'], parsed: ['debug', 'warn', 'error'] },
  };

for (const { key, variable } of OPTION_SPECS) {
  test(`${key}: command line before environment before file before default`, async (t) => {
    const { typed, parsed } = samples[key];
    const file = { path: 'node.json', content: { [key]: typed[2] } };
    const environment = { [variable]: typed[1] };
    const name = key === 'name' ? {} : { name: 'n1' };
    const commandLine = { ...name, [key]: typed[0] };
    t.strictSame(resolveNodeOptions({ commandLine, environment, file })[key], parsed[0], 'command line');
    if (key !== 'name') {
      t.strictSame(
        resolveNodeOptions({ commandLine: name, environment, file })[key],
        parsed[1],
        'environment',
      );
    }
    t.strictSame(resolveNodeOptions({ commandLine: name, environment: {}, file })[key], parsed[2], 'file');
    // An empty variable is none: that is how a shell unsets one for a program.
    t.strictSame(
      resolveNodeOptions({ commandLine: name, environment: { [variable]: '' }, file })[key],
      parsed[2],
      'empty',
    );
  });
}

test('--bootstrap-expect must be the number of distinct addresses in --join, and at least 2', async (t) => {
  const join = 'a:1,b:1,c:1';
  const sources = [
    { commandLine: { join, bootstrapExpect: '3' } },
    { commandLine: { join }, environment: { QUORAL_BOOTSTRAP_EXPECT: '3' } },
    { commandLine: { join }, content: { bootstrapExpect: 3 } },
  ];
  for (const source of sources) t.equal(resolve(source).bootstrapExpect, 3);
  const refused: [join: string, bootstrapExpect: string, message: RegExp][] = [
    [join, '2', /is 2, but --join lists 3, so different groups of them could each form a cluster/],
    [join, '4', /is 4, but --join lists 3: give --join one address for each/],
    ['', '3', /is 3, but --join lists 0/],
    ['a:1,b:1,a:1', '3', /lists a:1 twice/],
    ['a:1', '1', /cannot tell a new cluster from a lost disk/],
  ];
  for (const [join, bootstrapExpect, message] of refused)
    t.throws(() => resolve({ commandLine: { join, bootstrapExpect } }), { message });
});

test('--max-memory takes sizes as people type them, and refuses those too small to run in', async (t) => {
  const parse = (maxMemory: string) => resolve({ commandLine: { maxMemory } }).maxMemory;
  const sizes = { '512Mi': 2 ** 29, '512 MB': 512e6, '2g': 2e9, '1TiB': 2 ** 40, 0: 0, OFF: 0, auto: 'auto' };
  for (const [text, bytes] of Object.entries(sizes)) t.equal(parse(text), bytes, text);
  for (const text of ['512', '64MiB', '-1', '50%', '1GB/s', 'much', '']) {
    const message = `--max-memory is "${text}", but must be auto, off, or a size of at least 128MiB, such as 512MiB or 2GB`;
    t.throws(() => parse(text), { message });
  }
});

test('--max-collection-size refuses a size that is too large, or that lacks its unit', async (t) => {
  for (const maxCollectionSize of ['2GiB', '1073741825', '8', 'off', '1MB/s']) {
    const message = `--max-collection-size is "${maxCollectionSize}", but must be a size from 1KiB to 1GiB, such as 512KiB or 12MiB`;
    t.throws(() => resolve({ commandLine: { maxCollectionSize } }), { message });
  }
});

test('bad values are named with their source and what is allowed', async (t) => {
  const cases: [Parameters<typeof resolve>[0], string][] = [
    [{ commandLine: { replicas: '8' } }, '--replicas is "8", but must be an integer from 1 to 7'],
    [{ commandLine: { replicas: '1.5' } }, '--replicas is "1.5", but must be an integer from 1 to 7'],
    [
      { environment: { QUORAL_FSYNC: 'often' } },
      'QUORAL_FSYNC is "often", but must be always, everysec or never',
    ],
    [
      { content: { cacheMb: true } },
      '"cacheMb" in node.json is true, but must be an integer from 0 to 65536, or auto',
    ],
    [{ content: { join: ['a:1', 5] } }, '"join" in node.json is ["a:1",5], but must be addresses HOST:PORT'],
    [{ commandLine: { join: 'a:1,b' } }, '--join is "a:1,b", but must be addresses HOST:PORT'],
    [
      { commandLine: { storage: 'level' } },
      '--storage is "level", but must be auto, log or memory; omit it, and the node converts a LevelDB directory',
    ],
    [{ commandLine: { listen: '7400' } }, '--listen is "7400", but must be an address HOST:PORT'],
    [{ commandLine: { name: 'a b' } }, '--name is "a b", but must be 1 to 64 letters'],
    [{ commandLine: { weight: '-1' } }, '--weight is "-1", but must be a number from 0 to 100'],
    [{ commandLine: { weight: '' } }, '--weight is "", but must be a number from 0 to 100'],
    [{ content: { replicas: null } }, '"replicas" in node.json is null'],
    [{ content: { fsnyc: 'always' } }, 'unknown key "fsnyc" in node.json; did you mean "fsync"?'],
    [{ content: { 'max-memory': 1 } }, 'unknown key "max-memory" in node.json; did you mean "maxMemory"?'],
    [
      { content: { QUORAL_MAX_MEMORY: 1 } },
      'unknown key "QUORAL_MAX_MEMORY" in node.json; did you mean "maxMemory"?',
    ],
    [{ content: { colour: 1 } }, 'unknown key "colour" in node.json; expected one of name, listen,'],
    [{ content: [] }, 'node.json must contain a JSON object'],
    [{ commandLine: { readQuorum: '3', replicas: '2' } }, 'the read quorum is 3, more than the 2 replicas'],
    [
      { commandLine: { http: '127.0.0.1:7400' } },
      '--http and --listen are both 127.0.0.1:7400; HTTP needs its own port',
    ],
    [{ content: { writeQuorum: 5 } }, 'the write quorum is 5, more than the 3 replicas'],
  ];
  for (const [sources, message] of cases) {
    t.throws(
      () => resolve(sources),
      { name: 'UsageError', message: new RegExp(`^${escapePattern(message)}`) },
      message,
    );
  }
  t.throws(() => resolveNodeOptions({ commandLine: {}, environment: {} }), /missing node name: set --name/);
});

function escapePattern(text: string): string {
  return text.replace(/[.*+?^${}()|[\]\\]/g, '\\$&');
}

test('a repeated key in a config file gets a warning, and its last value applies', async (t) => {
  const path = `${t.testdir({ 'c.json': '{"name":"a","join":["name","name"],\n"n\\u0061me":"b"}' })}/c.json`;
  t.strictSame(await readConfigFile(path), {
    path,
    content: { name: 'b', join: ['name', 'name'] },
    warnings: [`${path} has the key "name" more than once; the last value applies`],
  });
});

test('a missing or invalid config file is reported by name', async (t) => {
  const dir = t.testdir({ 'good.json': '{"name":"n9"}', 'bad.json': '{name}' });
  t.strictSame(await readConfigFile(`${dir}/good.json`), {
    path: `${dir}/good.json`,
    content: { name: 'n9' },
    warnings: [],
  });
  await t.rejects(readConfigFile(`${dir}/none.json`), /cannot read .*none\.json: no such file/);
  await t.rejects(readConfigFile(`${dir}/bad.json`), /bad\.json is not valid JSON: /);
  await t.rejects(readConfigFile(dir), /is a directory/);
});

test('a config file may be saved as Windows saves it', async (t) => {
  const text = '\ufeff{"name":"n1","zone":"Zo\u00eb"}';
  const dir = t.testdir({});
  const saved: [name: string, bytes: Uint8Array][] = [
    ['utf8.json', Buffer.from(text)],
    ['utf16.json', Buffer.from(text, 'utf16le')],
    ['utf16be.json', Buffer.from(text, 'utf16le').swap16()],
  ];
  for (const [name, bytes] of saved) {
    writeFileSync(`${dir}/${name}`, bytes);
    t.strictSame((await readConfigFile(`${dir}/${name}`)).content, { name: 'n1', zone: 'Zoë' }, name);
  }
  writeFileSync(`${dir}/latin1.json`, Buffer.from('{"zone":"Zoë"}', 'latin1'));
  await t.rejects(readConfigFile(`${dir}/latin1.json`), { message: /the input is not valid UTF-8$/ });
});
