/** Tab completion of commands, subcommands, options and file names. Keys are not completed. */
import { tokenize } from './tokenizer.ts';

/** The keywords allowed as an argument, each with the keywords that may follow it. Case-insensitive. */
export type WordTree = ReadonlyMap<string, WordTree>;

export interface Grammar {
  /** Every command with its options, such as `--limit`. */
  readonly commands: ReadonlyMap<string, readonly string[]>;
  /** The keyword arguments of each command. */
  readonly words?: ReadonlyMap<string, WordTree>;
  /** Commands that take no options after their first argument. */
  readonly verbatim?: ReadonlySet<string>;
  /** The commands that take a file, and the function that completes a path. */
  readonly files?: { readonly commands: ReadonlySet<string>; readonly like: (fragment: string) => string[] };
  /** Options that every command takes. */
  readonly globalOptions: readonly string[];
}

/** The completions for the end of `line` and the text that they replace, in the form that node:readline expects. */
export function complete(line: string, grammar: Grammar): [string[], string] {
  const { words, unclosed } = tokenize(line);
  const last = words.at(-1);
  const isInWord = last !== undefined && !/\s$/.test(line);
  if (unclosed !== undefined || (isInWord && last.isQuoted)) return [[], line];
  const fragment = isInWord ? line.slice(last.start) : '';
  const wordsBefore = (isInWord ? words.slice(0, -1) : words).map((word) => word.text);
  const hits = candidates(wordsBefore, fragment, grammar);
  // Append a space to a unique match, unless it is a directory.
  const isComplete = hits.length === 1 && !hits[0]!.endsWith('/');
  return [isComplete ? [`${hits[0]} `] : hits, fragment];
}

function candidates(wordsBefore: readonly string[], fragment: string, grammar: Grammar): string[] {
  const begins = (candidate: string) => candidate.startsWith(fragment);
  const command = wordsBefore[0];
  const names = [...grammar.commands.keys()].sort().filter(begins);
  if (command === undefined) return names;
  if (command === 'help') return wordsBefore.length === 1 ? names : [];
  const options = grammar.commands.get(command);
  if (options === undefined || wordsBefore.includes('--')) return [];
  const args = wordsBefore.slice(1).filter((word) => !word.startsWith('-'));
  if (!fragment.startsWith('-') && grammar.files?.commands.has(command)) return grammar.files.like(fragment);
  if (!fragment.startsWith('-')) return following(grammar.words?.get(command), args, fragment);
  if (args.length > 0 && grammar.verbatim?.has(command)) return [];
  return [...new Set([...options, ...grammar.globalOptions])].sort().filter(begins);
}

/** The words of the tree that can follow `args`. */
function following(tree: WordTree | undefined, args: readonly string[], fragment: string): string[] {
  let at = tree;
  for (const arg of args) at = [...(at ?? [])].find(([word]) => isSameWord(word, arg))?.[1];
  return [...(at?.keys() ?? [])].filter((word) => isSameWord(word.slice(0, fragment.length), fragment));
}

function isSameWord(a: string, b: string): boolean {
  return a.toLowerCase() === b.toLowerCase();
}
