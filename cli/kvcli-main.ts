/** One run of kvcli, from arguments to exit code. All I/O, including the cluster, is injected as a {@link World}. */
import { setMaxListeners } from 'node:events';
import { homedir } from 'node:os';
import { join } from 'node:path';
import type { Clock } from '../src/ports/clock.ts';
import type { Connect } from './client.ts';
import { asUsageError, type Command } from './command-line.ts';
import { Connections } from './connections.ts';
import { endpointOf } from './endpoint.ts';
import { buildProgram } from './kvcli-program.ts';
import { CsvOutput } from './output/csv-output.ts';
import { viewError, writeError } from './output/error-view.ts';
import { type Output, OutputClosed } from './output/output.ts';
import { writeWarning } from './output/warning.ts';
import type { Chosen } from './program/action.ts';
import { endpointFlagsOf, type GlobalOptions, lineOptions, settingsOf } from './program/global-options.ts';
import { refuseMisplacedOptions } from './program/misplaced-options.ts';
import { escapeForParser, normalizeCommand, redisNameIn } from './program/normalize-args.ts';
import { grammarOf, PROMPT_COMMANDS } from './prompt/grammar.ts';
import { History } from './prompt/history.ts';
import type { LineRunnerOptions } from './prompt/line-runner.ts';
import { runPipedLines } from './prompt/piped-lines.ts';
import { runPrompt } from './prompt/prompt.ts';
import { queueCommand } from './prompt/queued-command.ts';
import { namesTree, redisCommands } from './redis/command-docs.ts';
import { mayHoldSecret, redactedMessage } from './secret-words.ts';
import { DONE, type ExitCode, FAILED, type Session } from './session.ts';
import { UsageError } from './usage-error.ts';
import { variableWarnings } from './variables.ts';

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

type Lines = Pick<LineRunnerOptions, 'run' | 'note'>;

/** If one of these fails, the later lines of a script would run in another database, or unguarded. */
const PRECONDITIONS = new Set(['select', 'multi', 'watch']);

/** Runs kvcli. Errors are printed, not thrown. */
export async function runKvcli(args: readonly string[], world: World): Promise<ExitCode> {
  const { output, env } = world;
  try {
    checkBytes(args);
    const settings = { json: args.includes('--json') };
    for (const warning of variableWarnings('kvcli', env)) writeWarning({ output, settings }, warning);
    const global = await globalOptions(args, output);
    if (global === undefined) return await runOnce(args, world);
    const quorums = settingsOf(global);
    const endpoint = endpointOf(endpointFlagsOf(global), env);
    return await runLines(world, new Connections(world.connect, endpoint, quorums), args);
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
async function globalOptions(args: readonly string[], output: Output): Promise<GlobalOptions | undefined> {
  const program = buildProgram({
    mode: 'shell',
    write: (text) => writeHelp(output, text),
    run: async () => {},
  });
  const { implicitRedis } = await normalizeCommand(program, args);
  // The parser would act on `--version` at once, and exit with 0.
  refuseMisplacedOptions(program, implicitRedis);
  try {
    const { operands, unknown } = program.parseOptions(escapeForParser(program, args));
    if (operands.length > 0 || unknown.length > 0) return undefined;
  } catch (error) {
    // An invalid option is refused even after a Redis command, or `unlink k -w $UNSET` would delete the key `-w`.
    const usage = asUsageError(error, 'kvcli --help');
    const [name] = implicitRedis ?? [];
    if (name === undefined || !(usage instanceof UsageError)) throw error;
    throw new UsageError(usage.message, {
      advice: `put options before "${name}"; for data, use "kvcli -- ${name} …"`,
    });
  }
  return program.opts();
}

/** Not awaited: a write failure is reported when the output is flushed at exit. */
function writeHelp(output: Output, text: string): void {
  output.write(text).catch(() => {});
}

/** Runs the single command given on the command line. */
async function runOnce(args: readonly string[], world: World): Promise<ExitCode> {
  let exitCode: ExitCode = DONE;
  const run = async (chosen: Chosen) => {
    const connections = new Connections(world.connect, endpointOf(chosen.endpoint, world.env));
    try {
      const { signal, input } = world;
      exitCode = await runCommand(chosen, { world, connections, signal, input, isPiped: false });
    } finally {
      await connections.close();
    }
  };
  const program = buildProgram({ mode: 'shell', write: (text) => writeHelp(world.output, text), run });
  await parseAndRun(program, args);
  return exitCode;
}

async function parseAndRun(program: Command, args: readonly string[]): Promise<void> {
  const { words, implicitRedis } = await normalizeCommand(program, args);
  refuseMisplacedOptions(program, implicitRedis);
  await program.parseAsync(escapeForParser(program, words), { from: 'user' });
}

/**
 * Runs the prompt or piped commands. The command line's global options apply to every line unless the line overrides
 * them.
 */
async function runLines(world: World, connections: Connections, args: readonly string[]): Promise<ExitCode> {
  const { output, input } = world;
  const { state } = connections;
  const inherited = lineOptions(args);
  const isInteractive = input.isTTY === true && output.isTerminal;
  const lines: Lines = {
    run: (words, signal) => runLine([...inherited, ...words], { world, connections, signal, isInteractive }),
    note: (line) => {
      state.onRefusedLine();
      output.note(`kvcli: ${line}`);
    },
  };
  const program = buildProgram({ mode: 'prompt', write: () => {}, run: async () => {} });
  try {
    if (!isInteractive) return await runScript(world, connections, program, lines);
    await greet(connections, output);
    await runPrompt({
      ...lines,
      input,
      output: world.terminal,
      grammar: grammarOf(program, namesTree(await redisCommands()), PROMPT_COMMANDS),
      history: historyOf(world),
      label: () => connections.label(),
    });
    return DONE;
  } finally {
    await connections.close();
  }
}

/** Runs piped commands for as long as they have the connection state that the script has asked for. */
async function runScript(
  { input, signal }: World,
  { state, redis }: Connections,
  program: Command,
  { run, note }: Lines,
): Promise<ExitCode> {
  let failure: string | undefined;
  const runChecked: Lines['run'] = async (words, interrupt) => {
    const exitCode = await run(words, interrupt);
    if (exitCode !== FAILED || state.isInMulti) return exitCode;
    const name = redisNameIn(program, (await normalizeCommand(program, words)).words) ?? '';
    if (PRECONDITIONS.has(name)) failure = `${name.toUpperCase()} failed`;
    return exitCode;
  };
  const stopReason = () =>
    failure ??
    (redis.hasLostState() ? 'the connection was lost, with the state that earlier lines had set' : undefined);
  const exitCode = await runPipedLines(input, { run: runChecked, note, stopReason }, signal);
  if (!state.isInMulti) return exitCode;
  note('the script ended inside MULTI, so its transaction was discarded');
  return FAILED;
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

async function greet(connections: Connections, output: Output): Promise<void> {
  output.note(output.errorColour.dim('Type "help" for commands. Tab completes, Ctrl-D exits.'));
  const error = await connections.native.client(new AbortController().signal).then(
    () => undefined,
    (reason: unknown) => reason,
  );
  if (error === undefined) return;
  writeError(output, viewError(error, 'reads', connections.state.endpoint.hosts), {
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
  }: { world: World; connections: Connections; signal: AbortSignal; isInteractive: boolean },
): Promise<ExitCode> {
  const { world } = context;
  let exitCode: ExitCode = DONE;
  const run = async (chosen: Chosen) => {
    exitCode = await runCommand(chosen, { ...context, input: undefined, isPiped: !isInteractive });
  };
  try {
    const program = buildProgram({ mode: 'prompt', write: (text) => writeHelp(world.output, text), run });
    await parseAndRun(program, words);
    return exitCode;
  } catch (error) {
    exitCode = reportUsageError(error, world.output, { args: words, help: 'help' });
    if (exitCode === FAILED) context.connections.state.onRefusedLine();
    return exitCode;
  }
}

async function runCommand(
  chosen: Chosen,
  context: { world: World; connections: Connections } & Pick<Session, 'signal' | 'input' | 'isPiped'>,
): Promise<ExitCode> {
  const { world, connections, signal, input, isPiped: endsAnswers } = context;
  const { state, native, redis } = connections;
  const { hosts, db, access } = state.endpoint;
  const { r = state.quorums.r, w = state.quorums.w } = chosen.settings;
  const settings = { ...chosen.settings, r, w };
  const { effect } = chosen;
  const command = state.isInMulti ? (session: Session) => queueCommand(session, chosen) : chosen.command;
  // mget adds one listener per key, which is not a leak.
  setMaxListeners(0, signal);
  const { network, clock, shares, env } = world;
  const csv = settings.csv ? new CsvOutput(world.output) : undefined;
  const output = csv ?? world.output;
  const client = () => native.client(signal, settings);
  try {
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
      redis,
      hosts,
      db,
      access,
    });
    await csv?.end();
    return exitCode;
  } catch (error) {
    if (error instanceof OutputClosed) return DONE;
    state.onRefusedLine();
    writeError(output, viewError(error, effect, hosts), {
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
