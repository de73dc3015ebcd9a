/** One run of kvcli, from arguments to exit code. All I/O, including the cluster, is injected as a {@link World}. */
import { setMaxListeners } from 'node:events';
import { homedir } from 'node:os';
import { join } from 'node:path';
import type { Clock } from '../src/ports/clock.js';
import type { Connect } from './client.js';
import { asUsageError, type Command } from './command-line.js';
import { type EndpointFlags, endpointOf } from './endpoint.js';
import { buildProgram, type ProgramOptions } from './kvcli-program.js';
import { LazyClient } from './lazy-client.js';
import { CsvOutput } from './output/csv-output.js';
import { viewError, writeError } from './output/error-view.js';
import { type Output, OutputClosed } from './output/output.js';
import { writeWarning } from './output/warning.js';
import { endpointFlagsOf, settingsOf, withoutEndpoint } from './program/global-options.js';
import { misplacedOption } from './program/misplaced-options.js';
import { escapeForParser, normalizeCommand } from './program/normalize-args.js';
import { grammarOf, PROMPT_COMMANDS } from './prompt/grammar.js';
import { History } from './prompt/history.js';
import { runPipedLines } from './prompt/piped-lines.js';
import { runPrompt } from './prompt/prompt.js';
import { namesTree, redisCommands } from './redis/command-docs.js';
import { mayHoldSecret, redactedMessage } from './secret-words.js';
import { DONE, type ExitCode, FAILED, type Session } from './session.js';
import { UsageError } from './usage-error.js';
import { variableWarnings } from './variables.js';

export interface World {
  readonly connect: Connect;
  readonly network: Session['network'];
  readonly shares: Session['shares'];
  readonly output: Output;
  readonly clock: Clock;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly input: NodeJS.ReadableStream & AsyncIterable<Uint8Array> & { readonly isTTY?: boolean };
  /** Standard output as a stream, for the prompt's line editor. */
  readonly terminal: NodeJS.WritableStream;
  /** Aborted by Ctrl-C. */
  readonly signal: AbortSignal;
}

type Chosen = Parameters<ProgramOptions['run']>[0];

/** Runs kvcli. Errors are printed, not thrown. */
export async function runKvcli(args: readonly string[], world: World): Promise<ExitCode> {
  const { output, env } = world;
  try {
    checkBytes(args);
    const settings = { json: args.includes('--json') };
    for (const warning of variableWarnings('kvcli', env)) writeWarning({ output, settings }, warning);
    const global = await globalOptions(args, output);
    if (global === undefined) return await runOnce(args, world);
    return await runLines(world, new LazyClient(world.connect, endpointOf(global, env)), args);
  } catch (error) {
    return reportUsageError(error, output, { args, help: 'kvcli --help' });
  }
}

/**
 * Node.js replaces invalid UTF-8 in arguments with U+FFFD. Reject it, or kvcli would store a wrong value or read a
 * wrong key.
 */
function checkBytes(args: readonly string[]): void {
  const broken = args.find((arg) => arg.includes('\ufffd'));
  if (broken === undefined) return;
  const which = mayHoldSecret(args) ? 'an argument' : `the argument ${JSON.stringify(broken)}`;
  throw new UsageError(`${which} is not valid UTF-8`, {
    advice: 'pass binary values with --hex, --base64 or "set KEY -", and binary keys with --hex-keys',
  });
}

/** The global options if the command line has nothing else; undefined if it has a command or an unknown option. */
async function globalOptions(args: readonly string[], output: Output): Promise<EndpointFlags | undefined> {
  const program = buildProgram({
    mode: 'shell',
    write: (text) => writeHelp(output, text),
    run: async () => {},
  });
  try {
    const { operands, unknown } = program.parseOptions(escapeForParser(program, args));
    if (operands.length > 0 || unknown.length > 0) return undefined;
  } catch (error) {
    // An invalid option is refused even after a Redis command, or `unlink k --db $UNSET` would run in database 0.
    const usage = asUsageError(error, 'kvcli --help');
    const [name] = (await normalizeCommand(program, args)).implicitRedis ?? [];
    if (name === undefined || !(usage instanceof UsageError)) throw error;
    throw new UsageError(usage.message, {
      advice: `put options before "${name}"; for data, use "kvcli -- ${name} …"`,
    });
  }
  settingsOf(program.opts());
  return endpointFlagsOf(program.opts());
}

/** Not awaited: a write failure is reported when the output is flushed at exit. */
function writeHelp(output: Output, text: string): void {
  output.write(text).catch(() => {});
}

/** Runs the single command given on the command line. */
async function runOnce(args: readonly string[], world: World): Promise<ExitCode> {
  let exitCode: ExitCode = DONE;
  const run = async (chosen: Chosen) => {
    const connection = new LazyClient(world.connect, endpointOf(chosen.endpoint, world.env));
    try {
      const { signal, input } = world;
      exitCode = await runCommand(chosen, { world, connection, signal, input, isPiped: false });
    } finally {
      await connection.close();
    }
  };
  const program = buildProgram({ mode: 'shell', write: (text) => writeHelp(world.output, text), run });
  await parseAndRun(program, args, world);
  return exitCode;
}

/** @throws UsageError on a terminal if a Redis command would get an option as data. A script may mean that, so it is only warned. */
async function parseAndRun(program: Command, args: readonly string[], world: World): Promise<void> {
  const { words, implicitRedis } = await normalizeCommand(program, args);
  const misplaced = implicitRedis && misplacedOption(program, implicitRedis);
  if (misplaced !== undefined) {
    const { problem, advice, isSeparator } = misplaced;
    if (isOnTerminal(world) && !isSeparator) throw new UsageError(problem, { advice });
    writeWarning(
      { output: world.output, settings: { json: args.includes('--json') } },
      `${problem}; ${advice}`,
    );
  }
  await program.parseAsync(escapeForParser(program, words), { from: 'user' });
}

function isOnTerminal({ input, output }: World): boolean {
  return input.isTTY === true && output.isTerminal;
}

/**
 * Runs the prompt or piped commands. The command line's global options apply to every line unless the line overrides
 * them.
 */
async function runLines(world: World, connection: LazyClient, args: readonly string[]): Promise<ExitCode> {
  const { output, input } = world;
  const inherited = withoutEndpoint(args);
  const isInteractive = isOnTerminal(world);
  const lines = {
    run: (words: readonly string[], signal: AbortSignal) =>
      runLine([...inherited, ...words], { world, connection, signal, isInteractive }),
    note: (line: string) => output.note(`kvcli: ${line}`),
  };
  try {
    if (!isInteractive) return await runPipedLines(input, lines, world.signal);
    await greet(connection, output);
    const program = buildProgram({ mode: 'prompt', write: () => {}, run: async () => {} });
    await runPrompt({
      ...lines,
      input,
      output: world.terminal,
      grammar: grammarOf(program, namesTree(await redisCommands()), PROMPT_COMMANDS),
      history: historyOf(world),
      label: () => connection.label(),
    });
    return DONE;
  } finally {
    await connection.close();
  }
}

/** Undefined for a user without a home directory. */
function historyOf({ env, output }: World): History | undefined {
  try {
    const path = env.QUORAL_HISTORY || join(homedir(), '.quoral_history');
    return new History(path, (problem) => output.note(problem));
  } catch {
    return undefined;
  }
}

async function greet(connection: LazyClient, output: Output): Promise<void> {
  output.note(output.errorColour.dim('Type "help" for commands. Tab completes, Ctrl-D exits.'));
  const error = await connection.client(new AbortController().signal).then(
    () => undefined,
    (reason: unknown) => reason,
  );
  if (error === undefined) return;
  writeError(output, viewError(error, 'reads', connection.hosts), {
    program: 'kvcli',
    effect: 'reads',
    json: false,
  });
}

async function runLine(
  words: readonly string[],
  {
    isInteractive,
    ...context
  }: { world: World; connection: LazyClient; signal: AbortSignal; isInteractive: boolean },
): Promise<ExitCode> {
  const { world } = context;
  let exitCode: ExitCode = DONE;
  const run = async (chosen: Chosen) => {
    exitCode = await runCommand(chosen, { ...context, input: undefined, isPiped: !isInteractive });
  };
  try {
    const program = buildProgram({ mode: 'prompt', write: (text) => writeHelp(world.output, text), run });
    await parseAndRun(program, words, world);
    return exitCode;
  } catch (error) {
    return reportUsageError(error, world.output, { args: words, help: 'help' });
  }
}

async function runCommand(
  { settings, effect, command }: Chosen,
  context: { world: World; connection: LazyClient } & Pick<Session, 'signal' | 'input' | 'isPiped'>,
): Promise<ExitCode> {
  const { world, connection, signal, input, isPiped: endsAnswers } = context;
  // mget adds one listener per key, which is not a leak.
  setMaxListeners(0, signal);
  const { network, clock, shares, env } = world;
  const csv = settings.csv ? new CsvOutput(world.output) : undefined;
  const output = csv ?? world.output;
  const client = () => connection.client(signal, settings);
  try {
    const { hosts, db, access } = connection;
    const exitCode = await command({
      settings,
      output,
      network,
      clock,
      env,
      shares,
      signal,
      input,
      isPiped: endsAnswers,
      client,
      hosts,
      db,
      access,
    });
    await csv?.end();
    return exitCode;
  } catch (error) {
    if (error instanceof OutputClosed) return DONE;
    writeError(output, viewError(error, effect, connection.hosts), {
      program: 'kvcli',
      effect,
      json: settings.json && !settings.csv,
    });
    return FAILED;
  }
}

function reportUsageError(
  error: unknown,
  output: Output,
  { args, help }: { args: readonly string[]; help: string },
): ExitCode {
  const usage = asUsageError(error, help);
  if (usage === 'shown') return DONE;
  // Nothing was sent, so the error needs no outcome suffix.
  const view = viewError(usage ?? error, 'reads');
  const format = { program: 'kvcli', effect: 'reads', json: args.includes('--json') } as const;
  writeError(output, { ...view, message: redactedMessage(view.message, args) }, format);
  return FAILED;
}
