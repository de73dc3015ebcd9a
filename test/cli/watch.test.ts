/** `kvcli watch`, against a node on a virtual network. */
import t from 'tap';
import { runPipedLines } from '../../cli/prompt/piped-lines.ts';
import { connected } from '../client/on-cluster.ts';
import { Cluster } from '../support/cluster.ts';
import { interruptible, kvcli } from './virtual-kvcli.ts';

const cluster = await Cluster.formed({ nodes: ['a'] });
const kv = await connected(cluster);

/** Runs a watch while the key `w:1` is set, replaced by a hash and deleted, and then presses Ctrl-C. */
async function watched(...args: string[]) {
  const controller = new AbortController();
  const steps = [
    () => kv.set('w:1', 'a\nb'),
    () => kv.setCollection('w:1', { type: 'hash', value: { name: 'Ada\u009b' } }),
    () => kv.delete('w:1'),
    () => controller.abort(),
  ];
  for (const [i, step] of steps.entries()) cluster.clock.setTimer(300 * (i + 1), () => void step());
  return interruptible(cluster, controller.signal, '-h', 'a:7400', 'watch', ...args);
}

t.test('it prints one line per event, and exits 0 at Ctrl-C', async (t) => {
  const { exitCode, text, notes } = await watched('w:1');
  const lines = ['absent\tw:1', 'string\tw:1\ta\\nb', 'hash\tw:1\t{"name":"Ada\\u009b"}', 'absent\tw:1', ''];
  t.strictSame([exitCode, text, notes], [0, lines.join('\n'), []]);
});

t.test('--json prints the fields of an export and the version', async (t) => {
  const events = (await watched('--prefix', 'w:', '--json')).json();
  t.ok(events.every(({ version }) => typeof version === 'string'));
  t.strictSame(
    events.map(({ version: _, ...fields }) => fields),
    [
      { key: 'w:1', value: 'a\nb' },
      { key: 'w:1', type: 'hash', value: { name: 'Ada\u009b' } },
      { key: 'w:1', value: null },
    ],
  );
});

t.test('it takes --limit, --no-values and --db, and needs either a key or a prefix', async (t) => {
  await kvcli(cluster, 'a', '--db', '2', 'set', 'k', 'v');
  const args = ['--db', '2', 'watch', '--prefix', '', '--no-values', '--limit', '1'];
  t.matchStrict(await kvcli(cluster, 'a', ...args), { exitCode: 0, text: /^string\tk\n$/ });
  for (const words of [[], ['k', '--prefix', 'k']])
    t.matchStrict(await kvcli(cluster, 'a', 'watch', ...words), {
      exitCode: 2,
      notes: [/either a key or --prefix/],
    });
});

t.test('it refuses CSV output, which cannot be streamed', async (t) => {
  t.matchStrict(await kvcli(cluster, 'a', '--output', 'csv', 'watch', 'k'), {
    exitCode: 2,
    notes: [/csv cannot/],
  });
});

t.test('Ctrl-C ends a piped watch, and the lines after it do not run', async (t) => {
  const controller = new AbortController();
  const seen: string[] = [];
  const run = async (words: readonly string[], signal: AbortSignal) => {
    controller.abort();
    seen.push(`${words[0]} ${signal.aborted}`);
    return 0 as const;
  };
  async function* input() {
    yield Buffer.from('watch k\ndel k\n');
  }
  const exitCode = await runPipedLines(input(), { run, note: (line) => seen.push(line) }, controller.signal);
  t.strictSame([exitCode, seen], [2, ['watch true', 'interrupted before line 2']]);
});
