/**
 * Runs every Redis command and HTTP route with its largest input, and checks both budgets. Two measures do not depend on the budgets' own
 * counters, so that an entry that bypasses them fails: the loop iterations that V8 counts, and the bytes that the sockets hold.
 * Every command runs alone. Only the full form also runs each in all the other modes, such as pipelined; the long form samples those.
 */
// @ownProcess because V8 counts blocks only in code that is loaded later.
import t from 'tap';
import type { CommandContext } from '../../src/gateway/redis/execution/command-context.ts';
import { inFull } from '../support/long.ts';
import { hottestBlock } from './executed-blocks.ts';
import type { Words } from './rig.ts';

const { routesWithoutExample } = await import('../gateway/http/every-route.ts');
const { BY_NAME } = await import('../gateway/redis/every-command.ts');
const { LARGEST_ROUTES, largestCommand, NOT_RUN, SEEDS } = await import('./largest-inputs.ts');
const { budgetRig, LIMIT, times, VALUE } = await import('./rig.ts');

const { SLOT_COUNT } = await import('../../src/ring/slot.ts');
const { RecordSync } = await import('../../src/service/system/record-sync.ts');

const WORK_LIMITS = { atomicSteps: 4_000_000, turnSteps: 80_000 };
const METERED = /\/src\/(ops|collections|gateway|service|transactions|base\/glob)|every-entry/;
/** A step pays for this many iterations of a loop over bytes. */
const ITERATIONS_PER_STEP = 8;
/** Parsing is not metered, and tables such as that of the commands have a fixed size. */
const FREE_ITERATIONS = 1500;
const CONNECTIONS = 32;
/** The budget, one request beyond it, and what the connections receive before they can be paused. */
const PEAK_BYTES_MAX = 2.5 * LIMIT + CONNECTIONS * 32 * 1024;
/** Their size is fixed and does not scale down with the budget, so fewer clients ask for them. Only one repair runs at a time. */
const FEWER_CLIENTS: Readonly<Record<string, number>> = {
  '/v1/space': 4,
  'command docs': 16,
  // A node refuses further monitors.
  monitor: 16,
  '/v1/monitor/events': 16,
  '/v1/slots': 4,
  '/v1/openapi.json': 4,
  '/v1/repair': 1,
};
const PAUSE_MS = 300;
/** Each mode but the first runs one command in so many. */
const MODE_EVERY = inFull(1, 16);

const rig = await budgetRig(['a'], { workLimits: WORK_LIMITS });
const { cluster, admin, memory, work } = rig;

async function seed(group: string): Promise<void> {
  if ((await admin.run('EXISTS', 'zeros')) === ':0') {
    for (const [name, words] of Object.entries(SEEDS)) await admin.run(...words(`seed:${name}`));
    await admin.run('MSET', ...times(20, (i) => [`${i}${'a'.repeat(4000)}`, '']).flat());
    await admin.run('SETBIT', 'zeros', String(8 * VALUE.length), '0');
  }
  if (group === 'scripting') {
    const library = `#!lua name=lib\nredis.register_function{function_name = 'f', flags = {'no-writes'},
      callback = function() return '${VALUE}' end}`;
    await admin.run('FUNCTION', 'LOAD', 'REPLACE', library);
  }
  const source = `seed:${group in SEEDS ? group : 'string'}`;
  const copies = [admin.ask('COPY', source, 'k', 'REPLACE'), admin.ask('COPY', source, 'other', 'REPLACE')];
  await cluster.until(Promise.all([...copies, admin.ask('DEL', 'new')]));
}

/** @param run returns its own problems. */
async function withinBudgets(run: () => Promise<string[]>): Promise<string[]> {
  Object.assign(memory.counters, { peakBytes: 0, disconnects: 0, dropped: 0 });
  Object.assign(work.counters, { turnStepsMax: 0, refusals: 0 });
  const problems = await run();
  await cluster.run(20);
  const { peakBytes, usedBytes, disconnects, dropped } = memory.status();
  const { turnStepsMax, refusals } = work.counters;
  if (peakBytes > PEAK_BYTES_MAX) problems.push(`held ${peakBytes} bytes`);
  if (usedBytes !== 0) problems.push(`left ${usedBytes} bytes reserved`);
  if (disconnects + dropped + refusals > 0)
    problems.push(`failed: ${JSON.stringify({ disconnects, dropped, refusals })}`);
  if (turnStepsMax > WORK_LIMITS.atomicSteps + 2 * WORK_LIMITS.turnSteps)
    problems.push(`took ${turnStepsMax} steps in a turn`);
  return problems;
}

/**
 * Counts the steps of the requests in `run`. Meanwhile the node does not poll its system records: reading the large function library
 * would pay for half of a loop over the largest value.
 */
async function ownSteps<T>(run: () => Promise<T>): Promise<{ result: T; steps: number }> {
  const { onTick } = RecordSync.prototype;
  RecordSync.prototype.onTick = () => {};
  try {
    // A poll may be in flight.
    await cluster.run(20);
    const before = work.counters.steps;
    return { result: await run(), steps: work.counters.steps - before };
  } finally {
    RecordSync.prototype.onTick = onTick;
  }
}

async function metered(inputBytes: number, run: () => Promise<string[]>): Promise<string[]> {
  const { result: problems, steps } = await ownSteps(() => hottestBlock(METERED).then(run));
  const { count, where } = await hottestBlock(METERED);
  const isMetered = count <= ITERATIONS_PER_STEP * steps + 4 * inputBytes + FREE_ITERATIONS;
  return isMetered
    ? problems
    : [...problems, `ran ${count} unmetered iterations of ${where} for ${steps} steps`];
}

async function send(connections: number, commands: readonly Words[]): Promise<string[]> {
  const clients = await rig.flood(connections, () => [...commands, ['RESET'], ['ECHO', 'the-end']]);
  await cluster.run(PAUSE_MS);
  const uncounted = rig.unsentBytes() - memory.status().usedBytes;
  for (const client of clients) client.readOn();
  await cluster.eventually(() =>
    clients.every(({ isClosed, replies }) => isClosed || replies.at(-1)?.includes('the-end')),
  );
  for (const client of clients) client.close();
  const refusal = /^-.*(\bBUSY(?!GROUP)|TRYAGAIN|syntax|wrong number|WRONGTYPE|reservation|may hold)/;
  const errors = clients.flatMap(({ replies }) => replies.filter((reply) => refusal.test(reply)));
  return [...errors.slice(0, 1), ...(uncounted > 0 ? [`left ${uncounted} bytes uncounted`] : [])];
}

/** @param position of the command among all, which selects its modes; all modes without it. */
async function problemsOf(words: Words, group: string, position?: number): Promise<string[]> {
  const modes = {
    alone: () => metered(words.join(' ').length, () => send(1, [words])),
    pipelined: () =>
      send(
        1,
        times(CONNECTIONS, () => words),
      ),
    'in MULTI': () => send(4, [['MULTI'], words, ['EXEC']]),
    'in a script': () => send(4, [['EVAL', 'return redis.pcall(unpack(ARGV))', '0', ...words]]),
    'from many connections': () => send(FEWER_CLIENTS[words.join(' ')] ?? CONNECTIONS, [words]),
  };
  const problems: string[] = [];
  for (const [i, [mode, run]] of Object.entries(modes).entries()) {
    if (i > 0 && position !== undefined && (position + i) % MODE_EVERY !== 0) continue;
    await seed(group);
    problems.push(...(await withinBudgets(run)).map((problem) => `${mode}: ${problem}`));
  }
  return problems;
}

t.test('every Redis command stays within the budgets', async (t) => {
  for (const [position, [name, { group, table, arity }]] of [...BY_NAME].entries())
    if ((table === undefined || arity === -1) && !NOT_RUN.includes(name))
      t.strictSame(await problemsOf(largestCommand(name), group, position), [], name);
});

t.test('every HTTP route stays within the budgets', async (t) => {
  t.strictSame(routesWithoutExample(), []);
  await seed('string');
  for (const { line, body, bytesMax } of LARGEST_ROUTES) {
    const ask = async (clients: number): Promise<string[]> => {
      const asking = times(clients, () => rig.http(line, body, { pauseMs: PAUSE_MS, bytesMax }));
      const responses = await cluster.until(Promise.all(asking));
      return responses
        .filter(({ status }) => status >= 500 || status === 400)
        .slice(0, 1)
        .map(({ text }) => text);
    };
    await admin.run('SET', 's', VALUE);
    const alone = await withinBudgets(() => metered(body.length + SLOT_COUNT, () => ask(1)));
    t.strictSame(
      [...alone, ...(await withinBudgets(() => ask(FEWER_CLIENTS[line.split(/[ ?]/)[1]!] ?? CONNECTIONS)))],
      [],
      line,
    );
  }
});

t.test('no background work counts as the steps of a request', async (t) => {
  await seed('scripting');
  t.equal((await ownSteps(() => cluster.run(60_000))).steps, 0);
});

const PLANTED: readonly (readonly [
  name: string,
  problem: RegExp,
  begin: (context: CommandContext) => void,
])[] = [
  [
    'loops over a value without spending',
    /unmetered iterations/,
    (context) =>
      context.execute({ op: 'get' }, (reply, { entry }) =>
        reply.integer(entry!.value.reduce((sum, byte) => sum + byte)),
      ),
  ],
  [
    'builds a large reply without reserving it',
    /"disconnects":[1-9]/,
    (context) => context.reply((reply) => reply.text(VALUE.repeat(4))),
  ],
];

for (const [name, problem, begin] of PLANTED)
  t.test(`a command that ${name} is caught`, async (t) => {
    t.capture(BY_NAME.get('strlen')!, 'begin', begin);
    t.matchStrict((await problemsOf(['strlen', 'k'], 'string')).join('\n'), problem);
  });
