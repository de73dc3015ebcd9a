/** Properties of every declared client RPC, checked on examples and on seeded mutations of them. QUORAL_FUZZ_SEED sets the seed. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import t from 'tap';
import { toBytes } from '../../src/base/bytes.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { type Body, encodeBody } from '../../src/wire/body.ts';
import * as type from '../../src/wire/message-type.ts';
import type { ClientRequest, ClientRpc, SteppedRpc } from '../../src/wire/requests/client-rpc.ts';
import * as s from '../../src/wire/schema.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';
import { projectRoot } from '../support/project-root.ts';
import { reportWith } from '../support/space-reports.ts';
import { notation, parseTable } from './format-document.ts';
import { mutated, transmitted, violation } from './schema-properties.ts';

const SEED = Number(process.env.QUORAL_FUZZ_SEED ?? 1);
const ROUNDS = 100;

type Declaration = ClientRequest & Partial<ClientRpc & SteppedRpc>;

const DECLARED = new Map<string, Declaration>();
for (const file of readdirSync(join(projectRoot(), 'src/wire/requests'))) {
  const module: object = await import(`../../src/wire/requests/${file}`);
  for (const [name, value] of Object.entries(module))
    if (typeof value === 'object' && 'request' in value) DECLARED.set(name, value);
}

const [k, v] = [toBytes('k'), toBytes('value')];
const version = [4096, 2];
const transfer = 't';
const marker = { backup: 'b', takenAtMs: 5, prefix: k, run: 'r', blocks: 2 };
const command: Exchange = [{ budget: 9, command: 'hget', args: [k, v], r: 2 }, { reply: v }];
const amounts = { slotsDiffering: 1, slotsFailed: 2, keysFetched: 3, keysSent: 4, bytesMoved: 5, tookMs: 6 };

/** `step` selects among several replies. */
type Exchange = [request: Body, reply?: Body, step?: string];

const EXCHANGES: Readonly<Record<string, readonly Exchange[]>> = {
  STATUS_RPC: [[{ overview: { nowMs: 1 } }, { name: 'a' }]],
  RING_RPC: [[{}, { live: ['a'], self: 'a', roundTripMs: 80 }]],
  LIMITS_RPC: [
    [{ limits: true }, { limits: { anyType: true, parts: false, collectionBytesMax: 8, nowMs: 1 } }],
  ],
  LOCATE_RPC: [[{}, { self: 'a', run: 'r', running: [{ name: 'a', address: 'h:1' }] }]],
  OWNERS_RPC: [
    [{}, { slot: 1, hash: 'ab', owners: [{ name: 'a', address: 'h:1', http: 'h:2', live: true }] }],
  ],
  REPAIR_RPC: [[{ slot: 1 }, { slots: 1, peers: ['b'], missing: ['c'], ...amounts, problems: ['p'] }]],
  EVENTS_RPC: [
    [
      { since: 1, limit: 5 },
      {
        events: [{ at: 2, kind: 'down', severity: 'warn', member: 'b', text: 't', seenBy: ['a'] }],
        hasMore: false,
        missing: [{ name: 'b', problem: 'p' }],
      },
    ],
  ],
  TOP_RPC: [
    [
      { by: 'transaction', windowMs: 1000, limit: 5 },
      { by: 'transaction', rows: [], missing: [] },
    ],
  ],
  SPACE_RPC: [[{ prefix: k, db: 1, delimiters: k, limit: 5 }, reportWith({ 'a:': 1024 })]],
  LOG_LEVEL_RPC: [[{ level: 'warn' }, { level: 'warn' }]],
  CHANGE_CLUSTER_RPC: [
    [{ change: 'pause' }, { epoch: 2 }, 'change'],
    [{ change: 'pause', plan: true }, { plan: { members: [] } }, 'plan'],
  ],
  BACKUP_RPC: [
    [
      { op: 'begin', anyType: true, parts: true },
      { backup: 'b', clusterId: 'c', takenAtMs: 1, versionTime: 2, pauseMs: 0.5, anyType: true, parts: true },
      'begin',
    ],
    [
      { op: 'increment', follower: 'f', since: 'm', isDue: true },
      { outcome: 'unchanged', atMs: 1 },
      'increment',
    ],
    [
      { op: 'changes', backup: 'b' },
      { records: v, deleted: [k], trees: [{ key: k, expiryMs: 0, root: v }], isLast: true },
      'changes',
    ],
    [
      { op: 'treePages', backup: 'b', key: k, refs: [{ name: new Uint8Array(12), length: 9, height: 0 }] },
      { pages: [v] },
      'treePages',
    ],
    [{ op: 'page', cursor: k, backup: 'b' }, { records: v, count: 1, cursor: null, progress: 1 }, 'page'],
    [{ op: 'keep', backup: 'b' }, {}, 'keep'],
    [{ op: 'end', isComplete: true, backup: 'b' }, {}, 'end'],
  ],
  RESTORE_RPC: [
    [{ step: 'inspect' }, { marker, version }, 'inspect'],
    [{ step: 'preview', records: v }, { states: Uint8Array.of(0, 2) }, 'preview'],
    [{ step: 'probe', prefix: k, cursor: v, epoch: 4 }, { found: false, cursor: v }, 'probe'],
    [{ step: 'clock', time: 7 }, { unreached: ['c'] }, 'clock'],
    [{ step: 'begin', ...marker, version, loads: true }, { begun: true, load: 'checking' }, 'begin'],
    [{ step: 'load', run: 'r' }, { epoch: 4 }, 'load'],
    [
      { step: 'write', run: 'r', block: 1, records: v, ifAbsent: true },
      { done: 2, expired: 1, present: 1 },
      'write',
    ],
    [{ step: 'progress', run: 'r', blocks: 1 }, {}, 'progress'],
    [
      { step: 'users', run: 'r', record: v },
      { restored: ['u'], kept: [], skipped: [], added: ['u'] },
      'users',
    ],
    [
      { step: 'functions', run: 'r', record: v, overwrite: true },
      { restored: ['a'], skipped: ['b'] },
      'functions',
    ],
    [
      { step: 'settings', run: 'r', record: v, overwrite: true },
      { restored: ['a'], skipped: ['b'] },
      'settings',
    ],
    [{ step: 'behavior', run: 'r', behavior: '7.4' }, {}, 'behavior'],
    [{ step: 'finish', run: 'r' }, {}, 'finish'],
  ],
  PARTS_RPC: [
    [
      { step: 'open', r: 1 },
      { found: { transfer, type: 'set', size: 1, bytes: 9, version, expiry: 0 } },
      'open',
    ],
    [{ step: 'read', transfer, section: 0, rank: 3 }, { part: v, next: 9 }, 'read'],
    [{ step: 'create', type: 'list', restore: { run: 'r', block: 1 } }, { transfer }, 'create'],
    [{ step: 'add', transfer, index: 0, part: v }, {}, 'add'],
    [{ step: 'seal', transfer }, { sealed: true }, 'seal'],
    [{ step: 'commit', transfer, options: { ttl: 5 } }, { version }, 'commit'],
    [{ step: 'piece', transfer, index: 1 }, { reply: Uint8Array.of(1), more: true }, 'piece'],
    [{ step: 'keep', transfer }, {}, 'keep'],
    [{ step: 'close', transfer }, {}, 'close'],
  ],
  CHANGE_RPC: [
    [{ budget: 9, redirect: true, request: [1, 3, 2, 4096, false] }, { done: true }, 'done'],
    [{}, { version, done: true }, 'stored'],
    [{}, { before: { value: v } }, 'previous'],
    [{}, { entry: { value: v } }, 'found'],
    [{}, { value: '-12' }, 'sum'],
    [{}, { length: 3 }, 'length'],
    [{}, { done: false, exists: true }, 'renewal'],
  ],
  COMMAND_RPC: [command],
  BLOCK_RPC: [command],
  EVAL_RPC: [
    [
      { budget: 9, source: v, keys: [k], args: [v], readOnly: true, db: 1 },
      { reply: v, sha: 'ab' },
    ],
    [{ sha: 'a'.repeat(40), keys: [], args: [] }, { missing: true }],
  ],
  LIST_RPC: [
    [
      { prefix: k, from: k, to: v, cursor: k, reverse: true, limit: 2, returns: 'values' },
      { entries: [[k, 0, v, 0, ...version]], count: 1, cursor: k, unreadable: [v] },
    ],
  ],
  SCAN_RPC: [
    [
      { prefix: k, cursor: v, limit: 2, values: true, r: 1, takesUnreadable: true, anyType: true },
      {
        cursor: null,
        entries: [
          [k, 0],
          [k, 5, v],
          [k, 0, null, 'hash'],
        ],
        unreadable: [v],
      },
    ],
    [
      { limit: 1, takesTooLarge: true, allDatabases: true },
      { cursor: k, entries: [] },
    ],
  ],
  POST_RPC: [[{ channel: k, payload: v }, { receivers: 2 }]],
  SUBSCRIBE_REQUEST: [[{ channels: [k], patterns: [v] }]],
  WATCH_REQUEST: [[{ key: k, values: false, credit: 9 }], [{ prefix: k }]],
  COMMIT_RPC: [
    [
      { budget: 9, conditions: [{ key: k }], operations: [{ op: 'get' }], reservation: 1, claimed: true },
      { results: [{}] },
    ],
    [{}, { failed: 0 }],
  ],
  PREVIEW_RPC: [
    [
      { budget: 9, preview: [{ op: 'get' }] },
      { versions: [version, null], results: [{}], error: ['BUSY', 'm'] },
    ],
  ],
  RESERVE_RPC: [
    [
      { reserve: [k], age: 3, claim: true },
      { reservation: 1, waited: false, claimed: true },
    ],
  ],
};

t.test('every client request with a map has a declaration, and every declaration has examples', async (t) => {
  const rows = parseTable(readFileSync(join(projectRoot(), 'src/wire/CLIENTS.md'), 'utf8'), 'Number');
  const documented = rows.filter((row) => row.Body === 'map' && row.Reply !== '–').map((row) => row.Name);
  t.strictSame(new Set([...DECLARED.values()].map((each) => type.typeName(each.type))), new Set(documented));
  t.strictSame([...DECLARED.keys()].sort(), Object.keys(EXCHANGES).sort());
  for (const [name, { replies }] of DECLARED)
    if (replies !== undefined)
      t.strictSame(
        EXCHANGES[name]!.map(([, , step]) => step),
        Object.keys(replies),
        name,
      );
});

/** An invalid body must be blamed on a field in which it differs from the valid example, unless its step differs. */
function wrongBlame(schema: s.Schema<unknown>, body: Body, example: Body): string | undefined {
  const invalid = schema.read(body);
  if (!(invalid instanceof s.Invalid)) return undefined;
  const field = invalid.field?.split('.')[0];
  const differs = (name: string) => !isDeepStrictEqual(body[name], example[name]);
  return field !== undefined && (differs(field) || differs('step')) ? undefined : `it blames ${field}`;
}

for (const [name, { request, reply, replies }] of DECLARED) {
  t.test(
    `${name} keeps its bytes, ignores unknown fields, and names invalid ones (seed ${SEED})`,
    async (t) => {
      const random = new SeededRandom(SEED);
      const cases = EXCHANGES[name]!.flatMap(([asked, answered, step]) => [
        [request, transmitted(asked)] as const,
        ...(answered ? [[reply ?? replies![step!]!, transmitted(answered)] as const] : []),
      ]);
      for (const [schema, example] of cases) {
        // The sender chooses the order of the fields.
        const value = schema.read(example) as Body;
        const ordered = Object.fromEntries(Object.keys(example).map((field) => [field, value[field]]));
        t.strictSame(encodeBody(schema.write(ordered)), encodeBody(example), notation(example));
        const problemOf = (body: Body) => violation(schema, body) ?? wrongBlame(schema, body, example);
        const failed = Array.from({ length: ROUNDS }, () => transmitted(mutated(example, random))).find(
          problemOf,
        );
        t.equal(failed && `${problemOf(failed)}: ${notation(failed)}`, undefined);
      }
    },
  );
}

t.test('a node', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const client = cluster.client('a');
  const ask = (messageType: number, body: Body) => cluster.until(client.call(messageType, body));
  const script = { source: toBytes('return 1'), keys: [], args: [] };

  t.test('ignores the invalid fields that released nodes ignore', async (t) => {
    const rows: [number, Body][] = [
      [type.COMMAND, { command: 'hlen', args: [k], budget: -1 }],
      [type.COMMAND, { command: 'sinter', args: [k, v], r: 99 }],
      [type.TRANSACT, { operations: [{ key: k, op: 'get', quiet: 1 }], budget: 'x', reservation: -1 }],
      [type.TRANSACT, { reserve: [k], age: -1, claim: 1 }],
      [type.SCAN, { limit: 0, prefix: 'text', cursor: null, values: 1 }],
      [type.RING, { limits: 1 }],
      [type.STATUS, { overview: 1 }],
      [type.RESTORE, { step: 'finish' }],
    ];
    for (const [messageType, body] of rows)
      t.equal(brief(await ask(messageType, body)), 'result', notation(body));
  });

  t.test('names the field that it refuses', async (t) => {
    const rows: [number, Body, RegExp][] = [
      [type.EVAL, { ...script, budget: -1 }, /^malformed EVAL request: invalid budget$/],
      [type.EVAL, { ...script, keys: ['k'] }, /^keys must/],
      [type.COMMAND, { command: 'hlen', args: [k], r: 99 }, /^r must/],
      [type.LIST, { limit: 1, returns: 'keys', to: 'text' }, /^to must/],
      [type.POST, { channel: k }, /invalid payload$/],
      [type.PARTS, { step: 'create', type: 'set', restore: { run: 'r' } }, /invalid restore\.block$/],
      [type.RESTORE, { step: 'begin', ...marker, version, blocks: -1 }, /invalid blocks$/],
      [type.BACKUP, { op: 'other' }, /invalid op$/],
      [type.TRANSACT, { operations: [{ key: k, op: 'get', replyCrc: -1 }] }, /invalid replyCrc/],
    ];
    for (const [messageType, body, message] of rows)
      t.matchStrict(await ask(messageType, body), { code: 'BAD_REQUEST', message }, notation(body));
  });
});
