/** The ordering decision of `fenced` mode, without a node: which commands of a pipeline start together, and which are aborted. */
import t from 'tap';
import { takesArguments } from '../../../src/gateway/redis/catalog/command.ts';
import { COMMANDS } from '../../../src/gateway/redis/commands/all.ts';
import { type OrderedStep, PipelineOrder } from '../../../src/gateway/redis/pipeline/pipeline-order.ts';
import { roleOf } from '../../../src/gateway/redis/pipeline/pipeline-rule.ts';
import { UnknownOutcomes } from '../../../src/gateway/redis/pipeline/unknown-outcomes.ts';
import { RequestArguments } from '../../../src/wire/resp/request-parser.ts';

interface TestStep extends OrderedStep {
  readonly text: string;
  readonly name: string;
}

/** Each request is one byte long. Keys that begin with the same letter have the same hash. */
function stepOf(text: string, index: number, receivedOffset: number): TestStep {
  const words = text.replace(/[?+]/g, '').split(' ');
  const args = new RequestArguments();
  args.setBuffer(Buffer.from(words.join('')), 0);
  for (const [i, word] of words.entries()) args.add(words.slice(0, i).join('').length, word.length);
  const container = COMMANDS.find(args.bytes, 0, args.length(0))!;
  const command = container.table?.find(args.bytes, args.start(1), args.length(1)) ?? container;
  if (!takesArguments(command, args.count)) throw new Error(`wrong arguments: ${text}`);
  const role = roleOf(command, args);
  const name = words[command.keys?.first ?? 0]!;
  return {
    text,
    name,
    role,
    command,
    usesData: command.usesData,
    hasKey: role !== 'immediate' && role !== 'alone',
    key: { hashHi: 0, hashLo: name.charCodeAt(0) },
    startOffset: index,
    endOffset: index + 1,
    receivedOffset,
    keyIndex: -1,
    earlierOnKey: undefined,
    laterOnKey: undefined,
    isReading: role === 'read',
    hasKeyOf: (other) => other.name === name,
  };
}

/**
 * Runs the commands in rounds: all that may start do, and then all end. `?` marks one whose outcome is unknown.
 * @param schedule the commands, separated by `;` or `|`. Those after `~` arrive later, once those before it have started. Those with `+`
 *   ask to enter the chain of their key.
 * @returns the same commands with `|` between rounds, `=` before a shared read, `>` before one in a chain, and `!` before an aborted command.
 */
function run(schedule: string): string {
  const texts = schedule.replace(/[=!>]/g, '').split(/; | \| /);
  const late = texts.findIndex((text) => text.startsWith('~'));
  const steps = texts.map((text, i) => stepOf(text.replace('~', ''), i, i < late ? late : texts.length));
  const unknown = new UnknownOutcomes();
  const order = new PipelineOrder<TestStep>(unknown, {
    isRepeated: ({ endOffset, receivedOffset, command, role }, count) =>
      endOffset + count <= receivedOffset &&
      steps
        .slice(endOffset, endOffset + count)
        .every((next) => next.command === command && next.role === role),
    shouldFollow: ({ text }) => text.includes('+'),
  });
  const rounds: string[] = [];
  for (let next = 0; next < steps.length;) {
    const started: TestStep[] = [];
    const shown: string[] = [];
    for (; next < steps.length; next++) {
      const step = steps[next]!;
      const decision = order.admit(step);
      if (decision === 'wait') break;
      shown.push({ start: '', share: '=', follow: '>', abort: '!' }[decision] + texts[next]);
      if (decision === 'abort') order.onEnd(step);
      else started.push(step);
    }
    if (shown.length === 0) throw new Error(`nothing can start in ${schedule}`);
    for (const step of started) {
      if (step.text.endsWith('?')) unknown.begin(step).untilOffset = step.receivedOffset;
      order.onEnd(step);
    }
    rounds.push(shown.join('; '));
  }
  return rounds.join(' | ');
}

/** One command for each letter of `keys`, in one round. */
function each(command: string, keys: string): string {
  return [...keys].map((key) => command.replace('_', key)).join('; ');
}

const FENCED: Record<string, readonly string[]> = {
  'independent commands run together': ['SET a 1; GET b; INCR c; PING; SET d 1 XX; SET e NX; SET f 1 EX 9'],
  'commands on one key stay in order': ['SET a 1 | GET a; GET b | INCR a | INCR a'],
  'reads of one key share a result that is new enough': [
    'GET a; =GET a; GET b; =TTL a; =MGET b',
    'GET a | ~GET a; =GET a',
    'GET a; SETNX l 1 | GET a',
    'GET a | QUORAL GET a R 3 | GET a',
    'GET a1 | GET a2',
  ],
  'a command in the chain of its key does not block later requests': [
    'INCR a; >+INCR a; INCR b; >+GET a; >+INCR b | INCR a',
    'DEL a; >+INCR a; GET b',
    'INCR a1 | +INCR a2',
  ],
  'a chain passes no fence': [
    'INCR a; SETNX l 1 | +INCR a',
    'INCR a; >+INCR a | +DEL a',
    'INCR a | +SETNX a 1 | +INCR a',
    'INCR a; >+INCR a | DEL l',
  ],
  'later commands wait for an acquire': [
    'SET a 1; SET l t NX | GET n',
    'SET l t px 9 nx | GET n',
    'SETNX l t | SETNX m t | PING',
  ],
  'a release waits for earlier commands': [
    'SET n 1 | DEL l; GET a',
    'GET n | UNLINK l | GETDEL m',
    'GET n | DELEX l IFEQ t | DELIFEQ m t',
    'DEL a | DEL l | DEL m',
  ],
  'some commands are both': [
    'GETSET l 1',
    'SET l 1 GET',
    'SET l 1 ifeq nx',
    'SET l 1 PX 9 IFNE t',
    'WATCH l',
    'EXEC',
    'MSET l 1',
    'MGET l m',
    'DEL l m',
  ]
    .concat('SCAN 0', 'KEYS *', 'RANDOMKEY', 'DBSIZE', 'FLUSHALL', 'FLUSHDB', 'INFO')
    .map((command) => `SET a 1 | ${command} | GET b`),
  'a long run goes in parallel, except for its last command': [
    `SET n 1 | ${each('DEL _', 'abcdefg')} | DEL l; GET n`,
    `${each('SET _ 1 NX', 'abcdefg')} | SET l 1 NX | GET n`,
    `${each('GETSET _ 1', 'abcdefg')} | GETSET l 1`,
    `${each('DEL _', 'abcd')} | ${each('DEL _', 'aefg')} | DEL l`,
    `${each('DEL _', 'abcdefg')} | DEL l | ~DEL m | DEL n | DEL o`,
  ],
  'a short or mixed run stays in order': [
    each('DEL _', 'abcdefg').replaceAll(';', ' |'),
    `${each('DEL _', 'abcd')}; ${each('UNLINK _', 'efgh')}`.replaceAll(';', ' |'),
    `${each('SET _ 1 NX', 'abcdefg').replaceAll(';', ' |')} | SET h 1`,
  ],
  'a command that must follow an unknown outcome is aborted': [
    'SET n 1? | !DEL l; !GET n; GET a; PING',
    'SET n 1? | !DEL l; !SETNX l 1; !GET a',
    'INCR n? | !INCR n; !+INCR n',
    'SETNX l 1? | !GET n; !SET a 1; PING',
    'SET n 1? | !EXEC; !GET a; QUIT',
    `SET n 1? | ${each('!DEL _', 'abcdefghi')}`,
    `DEL a?; ${each('DEL _', 'bcdefg')} | !DEL l`,
  ],
  'a command that arrives after the error runs': ['SET n 1? | !DEL l; ~DEL l; GET n', 'SETNX l 1? | ~GET n'],
};

for (const [name, schedules] of Object.entries(FENCED)) {
  t.test(name, async (t) => {
    for (const schedule of schedules) t.equal(run(schedule), schedule);
  });
}

t.test('a key stays in flight until its whole chain has ended, in any order', async (t) => {
  for (const endings of ['012', '021', '102', '120', '201', '210']) {
    const order = new PipelineOrder<TestStep>(new UnknownOutcomes(), {
      isRepeated: () => false,
      shouldFollow: ({ text }) => text.includes('+'),
    });
    const steps = ['INCR a', '+GET a', '+INCR a', 'SET a 1'].map((text, i) => stepOf(text, i, 4));
    const decisions = steps.slice(0, 3).map((step) => order.admit(step));
    for (const i of endings) {
      order.onEnd(steps[Number(i)]!);
      decisions.push(order.admit(steps[3]!));
    }
    t.strictSame(decisions, ['start', 'follow', 'follow', 'wait', 'wait', 'start'], endings);
  }
});
