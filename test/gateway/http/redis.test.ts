/** Redis commands over HTTP, as the client libraries of Upstash send them. */
import t from 'tap';
import { fc } from '../../support/fast-check.ts';
import { RespClient } from '../../support/resp-client.ts';
import { HttpRig } from './rig.ts';

t.test('commands get responses in the Upstash format', async (t) => {
  const rig = await HttpRig.formed();
  const base64 = { 'upstash-encoding': 'base64' };
  const cases: [
    line: string,
    body: string,
    headers: Record<string, string>,
    status: number,
    answer: unknown,
  ][] = [
    ['POST /redis', '["SET","a","é"]', base64, 200, { result: 'OK' }],
    ['POST /redis', '["get","a"]', {}, 200, { result: 'é' }],
    ['POST /redis', '["GET","a"]', base64, 200, { result: 'w6k=' }],
    ['POST /redis?base64', '["U0VU","/w==","/gA="]', {}, 200, { result: 'OK' }],
    ['GET /redis/get/%ff', '', base64, 200, { result: '/gA=' }],
    ['POST /redis/pipeline?base64', '[["R0VU", "/w=="]]', base64, 200, [{ result: '/gA=' }]],
    ['POST /redis/multi-exec?base64', '[["REVM","/w=="]]', {}, 200, [{ result: 1 }]],
    ['POST /redis?base64', '["GET","/w=="]', {}, 400, { error: /item 0 .* not a padded base64/ }],
    ['POST /redis?base64', '["U0VU","/w==",1234]', {}, 400, { error: /item 2 .* not a padded base64/ }],
    ['POST /redis', '["GET","none"]', base64, 200, { result: null }],
    ['POST /redis', '["SET","n",7,"EX",60]', {}, 200, { result: 'OK' }],
    ['POST /redis', '["TTL","n"]', {}, 200, { result: 60 }],
    ['POST /redis', '["MGET","a","none","n"]', base64, 200, { result: ['w6k=', null, 'Nw=='] }],
    ['POST /redis', '["SET","n"]', {}, 400, { error: /^ERR wrong number of arguments/ }],
    ['POST /redis', '["INCR","n"]', {}, 200, { result: 8 }],
    ['POST /redis', '["FETCH","n","1"]', {}, 400, { error: /^ERR unknown command/ }],
    ['POST /redis', '["LPUSH","n","1"]', {}, 400, { error: /^WRONGTYPE/ }],
    ['GET /redis/set/k%2F1/v%20', '', {}, 200, { result: 'OK' }],
    ['GET /redis/get/k%2F1', '', {}, 200, { result: 'v ' }],
    ['POST /redis/set/k', '{"json":1}', {}, 200, { result: 'OK' }],
    ['GET /redis/get/k', '', {}, 200, { result: '{"json":1}' }],
    [
      'POST /redis/pipeline',
      '[["SET","a","1"],["NO"],["GET","a"],["DEL","a","k"]]',
      {},
      200,
      [{ result: 'OK' }, { error: /^ERR unknown command/ }, { result: '1' }, { result: 2 }],
    ],
    [
      'POST /redis/pipeline',
      '[["MULTI"],["PING"],["EXEC"]]',
      {},
      200,
      [{ result: 'OK' }, { result: 'QUEUED' }, { result: ['PONG'] }],
    ],
    [
      'POST /redis/pipeline',
      '[["QUIT"],["PING"]]',
      {},
      200,
      [{ result: 'OK' }, { error: /closed the connection/ }],
    ],
    [
      'POST /redis/multi-exec',
      '[["SET","t","1"],["INCR","t"],["INCRBY","t","x"],["GET","t"]]',
      base64,
      200,
      [{ result: 'OK' }, { result: 2 }, { error: /^ERR value is not an integer/ }, { result: 'Mg==' }],
    ],
    [
      'POST /redis/multi-exec',
      '[["DEL","t"],["INCR"]]',
      {},
      400,
      { error: /^EXECABORT Transaction discarded because of: wrong number of arguments for 'incr'/ },
    ],
    ['POST /redis/multi-exec', '[["DEL","u"],["KEYS","t"]]', {}, 200, [{ result: 0 }, { result: ['t'] }]],
    [
      'POST /redis/multi-exec',
      '[["COPY","t","u"],["GETDEL","u"]]',
      {},
      200,
      [{ result: 1 }, { result: '2' }],
    ],
    [
      'POST /redis/multi-exec',
      '[["DEL","t"],["exec"],["DEL","t"]]',
      {},
      400,
      { error: /EXEC is not allowed inside/ },
    ],
    ['POST /redis/multi-exec', '[]', {}, 400, { error: /a pipeline an array/ }],
    ['GET /redis/get/t', '', {}, 200, { result: '2' }],
    ['POST /redis/', '["PING"]', {}, 200, { result: 'PONG' }],
    ['POST /redis//pipeline', '[["PING"]]', {}, 200, [{ result: 'PONG' }]],
    ['POST /redis//multi-exec', '[["PING"]]', {}, 200, [{ result: 'PONG' }]],
    ['POST /redis/pipeline', '["PING"]', {}, 400, { error: /a pipeline an array/ }],
    ['POST /redis', ' [ ] ', {}, 400, { error: /a pipeline an array/ }],
    ['POST /redis', '["CLIENT","reply","OFF"]', {}, 400, { error: /CLIENT REPLY is not supported/ }],
    ['POST /redis', '["PUBLISH","c","m"]', {}, 200, { result: 0 }],
    ['POST /redis/subscribe/c', '', {}, 400, { error: /SUBSCRIBE is not supported over HTTP/ }],
    [
      'POST /redis/pipeline',
      '[["punsubscribe"]]',
      {},
      400,
      { error: /PUNSUBSCRIBE is not supported over HTTP/ },
    ],
    ['POST /redis', '{"a":1}', {}, 400, { error: /^BAD_REQUEST a command must be an array/ }],
    ['POST /redis', 'nonsense', {}, 400, { error: /not valid JSON/ }],
    ['POST /redis/pipeline', '[]', {}, 400, { error: /a pipeline an array/ }],
  ];
  for (const [line, body, headers, status, expected] of cases) {
    const answer = await rig.ask(line, { body, headers });
    t.equal(answer.status, status, `${line} ${body}`);
    t.matchStrict(answer.json(), expected as object);
  }
  t.equal((await rig.ask('GET /redis/set/a/b', { headers: { 'sec-fetch-site': 'cross-site' } })).status, 403);
  t.equal((await rig.ask('HEAD /redis/publish/c/m')).status, 405);
  const { text } = await rig.ask('POST /redis', { body: '["CLIENT","LIST"]' });
  t.equal(text.match(/id=/g)?.length, 1, 'sessions end with their requests');
  t.strictSame(rig.defects, []);
});

t.test('an argument that is not a string is stored as JSON, without rounding', async (t) => {
  const rig = await HttpRig.formed({ nodes: ['a'] });
  const stored = async (json: string, line = 'POST /redis') => {
    const command = `[ "SET" , "k" , ${json} ]`;
    await rig.ask(line, { body: line === 'POST /redis' ? command : `\n[${command}, ["PING"]]\n` });
    return (await rig.ask('GET /v1/kv/k')).text;
  };
  const cases: [json: string, value?: string][] = [
    ['1234567890123456789'],
    ['-9223372036854775808'],
    ['1000000000000000000000000'],
    ['0.1234567890123456789'],
    ['1e400'],
    ['1e-400'],
    ['60.0', '60'],
    ['1E3', '1000'],
    [
      '{ "id": [1234567890123456789, true], "\\u00e9": "] ,\\"\\\\" }',
      '{"id":[1234567890123456789,true],"é":"] ,\\"\\\\"}',
    ],
    [`${'['.repeat(20_000)}${']'.repeat(20_000)}`],
  ];
  for (const line of ['POST /redis', 'POST /redis/pipeline', 'POST /redis/multi-exec'])
    for (const [json, value = json] of cases)
      t.ok((await stored(json, line)) === value, `${line} ${json.slice(0, 40)}`);
  await fc.assert(
    fc.property(fc.jsonValue(), async (value) => {
      const expected = typeof value === 'string' ? value : JSON.stringify(value);
      return (await stored(JSON.stringify(value, undefined, 1))) === expected;
    }),
    { numRuns: 200 },
  );
  t.strictSame(rig.defects, []);
});

t.test('results keep their bytes, and in base64 mode only the status OK is not encoded', async (t) => {
  const rig = await HttpRig.formed({ nodes: ['a'] });
  await rig.ask('POST /redis', { body: '["MSET","ok","OK","bom","\\ufeffx","big","9007199254740992"]' });
  const encoded = (text: string) => Buffer.from(text).toString('base64');
  const cases: [commands: string, encoding: string, last: unknown][] = [
    ['["GET","bom"]', '', '\ufeffx'],
    ['["INCR","big"]', '', '9007199254740993'],
    ['["INCR","big"]', 'base64', encoded('9007199254740994')],
    ['["GET","ok"]', 'base64', encoded('OK')],
    ['["MGET","ok"]', 'base64', [encoded('OK')]],
    ['["SET","a","b"]', 'base64', 'OK'],
    ['["MULTI"],["SET","a","b"],["EXEC"]', 'base64', [encoded('OK')]],
  ];
  for (const [commands, encoding, last] of cases) {
    const asked = { body: `[${commands}]`, headers: { 'upstash-encoding': encoding } };
    const { text } = await rig.ask('POST /redis/pipeline', asked);
    t.strictSame(JSON.parse(text).at(-1), { result: last }, `${commands} ${encoding}`);
  }
});

t.test('_token is accepted, and appears in no response', async (t) => {
  const rig = await HttpRig.formed({ nodes: ['a'] });
  await rig.ask('GET /redis/config/set/slowlog-log-slower-than/0');
  const cases: [line: string, body: string, status: number][] = [
    ['GET /redis/set/a/b?_token=s3cret', '', 200],
    ['POST /redis?_token=s3cret', '["PING"]', 200],
    ['POST /redis/pipeline?_token=s3cret', '[["PING"]]', 200],
    ['POST /redis/multi-exec?_token=s3cret', '[["PING"]]', 200],
    ['GET /redis/nonsense?_token=s3cret', '', 400],
    ['GET /redis/ping?_token=s3cret&other', '', 400],
    ['GET /redis/ping?_token=s3cret&_token=s3cret', '', 400],
    ['DELETE /redis?_token=s3cret', '', 405],
    ['GET /nowhere?_token=s3cret', '', 404],
    ['GET /v1/slowlog', '', 200],
  ];
  for (const [line, body, status] of cases) {
    const answer = await rig.ask(line, { body });
    t.strictSame([answer.status, answer.text.includes('s3cret')], [status, false], line);
  }
  t.strictSame(rig.defects, []);
});

t.test('the commands of a session that is killed during their commit may have happened', async (t) => {
  const rig = await HttpRig.formed({ nodes: ['a'] });
  const { cluster } = rig;
  const killer = await RespClient.connect(cluster, 'a');
  cluster.disk('a').delayEveryWrite();
  cluster.disk('a').writeMs = [100, 100];
  for (const [path, body, errors] of [
    ['/redis', '["SET","k","1"]', 1],
    ['/redis/pipeline', '[["SET","k","2"],["SET","other","2"]]', 2],
    ['/redis/multi-exec', '[["SET","k","3"]]', 1],
  ] as const) {
    cluster.clock.setTimer(20, () => killer.send('CLIENT KILL TYPE normal\r\n'));
    const { text } = await rig.ask(`POST ${path}`, { body });
    t.equal(text.match(/CONNECTION_LOST [^"]*; it may have happened"/g)?.length, errors, text);
  }
  t.strictSame(rig.defects, []);
});
