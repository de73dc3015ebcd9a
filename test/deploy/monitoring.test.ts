/** The alerts and the dashboard of `kvcli deploy`, checked against the table of metrics. */
import t from 'tap';
import { METRICS } from '../../src/gateway/http/metrics/all.ts';
import { fullName } from '../../src/gateway/http/metrics/exposition.ts';
import { panelsOf, printed, rulesOf } from './printed.ts';

const rules = rulesOf(await printed('prometheus'));
const panels = panelsOf(await printed('grafana'));
const queries = panels.flatMap(({ targets = [] }) => targets);

/** The labels of each series that a node exports, or that Prometheus adds. */
const SERIES = new Map<string, readonly string[]>([
  ['up', []],
  ...METRICS.map((metric): [string, readonly string[]] =>
    metric.type === 'histogram'
      ? [`${fullName(metric)}_bucket`, [...(metric.labels ?? []), 'le']]
      : [fullName(metric), metric.labels ?? []],
  ),
]);

/** @param text a legend or a summary, which may name labels too. */
function problemsOf(expression: string, text: string): string[] {
  const selectors = [...expression.matchAll(/(\w+\()?(\w+)\{job="[^"]+"/g)];
  const known = ['job', 'instance', ...selectors.flatMap(([, , name]) => SERIES.get(name!) ?? [])];
  const labels = [
    ...[...expression.matchAll(/by \(([^)]*)\)/g)].flatMap(([, list]) => list!.split(', ')),
    ...[...expression.matchAll(/[{,](\w+)!?=/g), ...text.matchAll(/(\w+) ?\}\}/g)].map(([, label]) => label!),
  ];
  return [
    ...(selectors.length === 0 ? ['no metric'] : []),
    ...selectors.flatMap(([, call, name]) => {
      if (!SERIES.has(name!)) return [`unknown metric ${name}`];
      const isRate = call === 'rate(' || call === 'increase(';
      return isRate === /_(total|bucket)$/.test(name!) ? [] : [`wrong type of ${name}`];
    }),
    ...labels.filter((label) => !known.includes(label)).map((label) => `unknown label ${label}`),
  ];
}

t.test('a wrong metric, type or label is reported', async (t) => {
  t.strictSame(problemsOf('quoral_hint{job="a"}', ''), ['unknown metric quoral_hint']);
  t.strictSame(problemsOf('rate(quoral_hints{job="a"}[1m])', ''), ['wrong type of quoral_hints']);
  t.strictSame(problemsOf('sum by (op) (quoral_hints{job="a",to="b"})', '{{node}}'), [
    'unknown label op',
    'unknown label to',
    'unknown label node',
  ]);
});

t.test('alerts and panels use the metrics and labels that exist', async (t) => {
  for (const { expr, annotations } of rules) t.strictSame(problemsOf(expr, annotations.summary), [], expr);
  for (const { expr, legendFormat } of queries) t.strictSame(problemsOf(expr, legendFormat), [], expr);
});

t.test('panels lie within the grid, and do not overlap', async (t) => {
  const cells = panels.flatMap(({ gridPos: { x, y, w, h } }) =>
    Array.from({ length: w * h }, (_, i) => ({ x: x + (i % w), y: y + Math.floor(i / w) })),
  );
  t.ok(cells.every(({ x }) => x < 24));
  t.equal(new Set(cells.map(({ x, y }) => `${x},${y}`)).size, cells.length);
});
