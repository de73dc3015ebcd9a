/** The parts of the views Overview and Members that need no browser. */
import t from 'tap';
import { EventParser } from '../../cli/console/live/event-parser.ts';
import { formatLatency, formatRate } from '../../cli/console/live/figures.ts';
import { matrixOf } from '../../cli/console/views/members/link-matrix.ts';
import { marksOf } from '../../cli/console/views/overview/marks.ts';
import { adviceLinks, toleranceSentence } from '../../cli/console/views/overview/summary.ts';
import type { ReportedStatus } from '../../src/base/node-status.ts';
import { conditionsOf } from '../../src/monitoring/conditions/conditions.ts';

t.test('events are found wherever the stream is split', async (t) => {
  const text = 'event: overview\ndata: {"a":"data: \u2028"}\n\n:\n\nevent: overview\ndata: 2\n\ndata: 3';
  const results = Array.from(text, (_, at) => {
    const parser = new EventParser();
    return [...parser.push(text.slice(0, at)), ...parser.push(text.slice(at))].join('|');
  });
  t.strictSame([...new Set(results)], ['{"a":"data: \u2028"}|2']);
});

t.test('rates and latencies have few digits, and a dash if unknown', async (t) => {
  t.strictSame([0, 0.1, 9.54, 1234.5, undefined].map(formatRate), ['0', '0.1', '9.5', '1,235', '–']);
  t.strictSame([0.254, 4.14, 120.4, 999.7, -1500, null].map(formatLatency), [
    '0.25 ms',
    '4.1 ms',
    '120 ms',
    '1 s',
    '-1.5 s',
    '–',
  ]);
});

t.test('the tolerance is a sentence', async (t) => {
  const cases = [
    [2, 0, 'Every key stays available if any 2 members fail.'],
    [0, 0, 'Every key is available, but one more failure can make keys unavailable.'],
    [0, 1, '1 of 4,096 slots has too few replicas for reads or writes.'],
  ] as const;
  for (const [tolerates, slotsUnavailable, expected] of cases)
    t.equal(toleranceSentence({ tolerates, slotsUnavailable }), expected);
});

t.test('a matrix that is too large keeps the worst links', async (t) => {
  // The link from b to c is down, d's clock is behind, and e is not running.
  const links = {
    names: ['a', 'b', 'c', 'd', 'e'],
    rttMs: [
      [null, 1, 1, 9, null],
      [1, null, null, 1, null],
      [1, 1, null, 1, null],
      [1, 1, 1, null, null],
      [null, null, null, null, null],
    ],
    clockOffsetMs: [
      [null, 1, 1, -900, null],
      [1, null, 1, 1, null],
      [1, 1, null, 1, null],
      [1, 1, 1, null, null],
      [null, null, null, null, null],
    ],
  };
  const { names } = links;
  t.strictSame(matrixOf(links, 'rttMs', names, 1), { columns: ['c'], rows: [{ name: 'b', values: [null] }] });
  t.strictSame(matrixOf(links, 'rttMs', ['a'], 1), { columns: ['d'], rows: [{ name: 'a', values: [9] }] });
  t.strictSame(matrixOf(links, 'clockOffsetMs', names, 1).rows, [{ name: 'a', values: [-900] }]);
  t.strictSame(
    matrixOf(links, 'rttMs', names, 5).rows.map(({ values }) => values),
    links.rttMs,
  );
});

t.test(
  'close events share the mark of the most severe one, and the newest are at the end of the axis',
  async (t) => {
    const severities = {
      99: 'error',
      100: 'info',
      290: 'info',
      300: 'error',
      310: 'error',
      324: 'warn',
      1200: 'info',
    } as const;
    const events = Object.entries(severities).map(([at, severity]) => ({
      at: Number(at),
      severity,
      kind: '',
      text: '',
      seenBy: [],
    }));
    t.strictSame(
      marksOf(events, { fromMs: 100, toMs: 1100, width: 1000 }).map(({ x, lead, events }) => [
        x,
        lead.at,
        events.map(({ at }) => at),
      ]),
      [
        [0, 100, [100]],
        [200, 300, [290, 300, 310]],
        [224, 324, [324]],
        [1000, 1200, [1200]],
      ],
    );
  },
);

t.test('advice links to the views that can follow it', async (t) => {
  const members = [
    { name: 'a', state: 'self' },
    { name: 'b', state: 'faulty', reachable: false },
  ];
  const cases: [ReportedStatus, labels: string[]][] = [
    [{ members, replicas: 1 }, ['If it is lost, remove it in Operations']],
    [{ members, replicas: 3 }, []],
    [{ move: { isPaused: true } }, ['Resume in Operations']],
    [{ crashes: { count: 5, sinceMs: 60_000 } }, ['See Events']],
  ];
  for (const [status, labels] of cases) {
    const [condition] = conditionsOf([{ name: 'a', address: '', status: { state: 'serving', ...status } }]);
    t.strictSame(
      adviceLinks(condition!).map(({ label }) => label),
      labels,
      condition!.text,
    );
  }
});
