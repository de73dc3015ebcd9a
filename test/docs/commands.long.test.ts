/** Every `kvd` and `kvcli` command that the manual quotes uses subcommands and options that `--help` lists. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import t from 'tap';
import { projectRoot } from '../support/project-root.ts';
import { codeBlocks, pagesIn, readPage } from './pages.ts';

/** kvcli accepts these for users of redis-cli, and leaves them out of its help. */
const HIDDEN = ['keys', 'ping', 'unlink'];
const helps = new Map<string, string>();

t.test('unknown subcommands and options are reported', async (t) => {
  const rows: [command: string, unknown: string[]][] = [
    ['kvcli -h a:1 --json cluster remove --dead n2', []],
    ['kvcli cluster evict n2', ['evict']],
    ['kvcli get a --dead', ['--dead']],
    ['kvd --name n1 --joi a:1', ['--joi']],
    ['kvd dev --nodes 3', []],
  ];
  for (const [command, unknown] of rows) t.strictSame(unknownWords(command), unknown, command);
});

t.test('the commands in the pages exist', async (t) => {
  const quoted = pagesIn().flatMap((page) =>
    commandsOf(readPage(page)).map((command) => ({ page, command })),
  );
  t.ok(quoted.length > 50, `${quoted.length} commands`);
  t.strictSame(
    quoted.flatMap(({ page, command }) =>
      unknownWords(command).map((word) => `${page}: ${word} in ${command}`),
    ),
    [],
  );
});

t.test('every example of a node beyond loopback has a password, and a way to find its cluster', async (t) => {
  const texts = [
    ...pagesIn().map((page) => readPage(page)),
    `\`\`\`sh\n${helpOf(['kvd']).split('Examples:')[1]}\`\`\``,
  ];
  const examples = texts
    .flatMap(commandsOf)
    .filter((command) =>
      /^kvd .*--(listen|http|sentinel-listen|redis-cluster-listen) (?!127\.)/.test(command),
    );
  t.ok(examples.length > 10, `${examples.length} examples`);
  const needs = [/--cluster-secret-file /, /--password-file /, /--join |--bootstrap( |$)/];
  t.strictSame(
    examples.filter((command) => !needs.every((need) => need.test(command))),
    [],
  );
});

function commandsOf(page: string): string[] {
  const inline = [...page.matchAll(/`(kv(?:cli|d) [^`]+)`/g)].map(([, code]) => code!.replaceAll('\n', ' '));
  return [...codeBlocks(page, 'sh'), ...inline].flatMap(
    (code) => code.replace(/\\\n|#.*/g, '').match(/(?<![\w/.=-])kv(?:cli|d) [^\n|&;<>)]+/g) ?? [],
  );
}

function unknownWords(command: string): string[] {
  const [program, ...words] = command.replace(/[[\]]/g, '').trim().split(/\s+/);
  const path = [program!];
  const unknown: string[] = [];
  for (let i = 0; i < words.length && words[i] !== '--'; i++) {
    const word = words[i]!;
    const help = helpOf(path);
    if (/^--?[a-z]/.test(word)) {
      const option = new RegExp(`^  (?:-\\w, )?${word.split('=')[0]}(?:, --[\\w-]+)?( <| |$)`, 'm').exec(
        help,
      );
      if (option === null && word !== '-p') unknown.push(word);
      if (option?.[1] === ' <' && !word.includes('=')) i++;
    } else if (/^[a-z][a-z-]*$/.test(word) && /^Commands:/m.test(help)) {
      if (!new RegExp(`^  ${word}[ |]`, 'm').test(help))
        return HIDDEN.includes(word) ? unknown : [...unknown, word];
      path.push(word);
    }
  }
  return unknown;
}

function helpOf(path: readonly string[]): string {
  const key = path.join(' ');
  const args = [join(projectRoot(), `dist/cli/${path[0]}.js`), ...path.slice(1), '--help'];
  if (!helps.has(key)) helps.set(key, execFileSync(process.execPath, args, { encoding: 'utf8' }));
  return helps.get(key)!;
}
