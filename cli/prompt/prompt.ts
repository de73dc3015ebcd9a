/**
 * The interactive prompt. Runs each line as a command until Ctrl-D, `exit` or `quit`. Ctrl-C interrupts the running
 * command or clears the line.
 */
import { createInterface, type Interface } from 'node:readline';
import { escapeControls } from '../../src/base/terminal-text.ts';
import { complete, type Grammar } from './completer.ts';
import { type History, isSecretLine } from './history.ts';
import { LineRunner, type LineRunnerOptions } from './line-runner.ts';

export interface PromptOptions extends Omit<LineRunnerOptions, 'clear'> {
  readonly input: NodeJS.ReadableStream;
  readonly output: NodeJS.WritableStream;
  readonly grammar: Grammar;
  /** Undefined disables the history file. */
  readonly history: History | undefined;
  /** Returns the prompt text. Called before each line. */
  readonly label: () => Promise<string>;
}

const CLEAR_SCREEN = '\x1b[H\x1b[2J\x1b[3J';

export async function runPrompt(options: PromptOptions): Promise<void> {
  const { input, output, history, grammar } = options;
  const label = () => options.label().then(escapeControls);
  const typedBefore = (await history?.load()) ?? [];
  const lines = createInterface({
    input,
    output,
    terminal: true,
    history: typedBefore.reverse(),
    historySize: 1000,
    removeHistoryDuplicates: true,
    completer: (line: string) => complete(line, grammar),
    prompt: await label(),
  });
  const runner = new LineRunner({ ...options, clear: () => output.write(CLEAR_SCREEN) });
  // The line editor has its own history, for the arrow keys. Its newest line comes first.
  lines.on('history', (recent) => {
    if (isSecretLine(recent[0] ?? '')) recent.shift();
  });
  lines.on('SIGINT', () => runner.interrupt() || clearLine(lines, output));
  let isClosed = false;
  lines.once('close', () => {
    isClosed = true;
  });
  lines.prompt();
  let isLeaving = false;
  for await (const line of lines) {
    await history?.add(line.trimEnd());
    isLeaving = await runner.onLine(line);
    if (isLeaving) break;
    lines.setPrompt(await label());
    // Ctrl-D can be typed while a command runs, and a closed editor throws.
    if (!isClosed) lines.prompt();
  }
  lines.close();
  // Ctrl-D leaves the cursor on the prompt's line.
  if (!isLeaving) output.write('\n');
}

/** Clears the line by simulating Ctrl-E and Ctrl-U. */
function clearLine(lines: Interface, output: NodeJS.WritableStream): void {
  lines.write(null, { ctrl: true, name: 'e' });
  lines.write(null, { ctrl: true, name: 'u' });
  output.write('\n(press Ctrl-D to exit)\n');
  lines.prompt();
}
