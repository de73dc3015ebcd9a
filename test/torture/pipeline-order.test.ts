/** The pipeline checker accepts the orders that a mode allows, and rejects the others. */
import t from 'tap';
import type { Outcome, Pipeline, PipelineMode } from './history.ts';
import type { Command } from './model.ts';
import { checkPipelines } from './pipeline-order.ts';

/** @param text commands with their keys and results, as `increment a 1; get b unknown`. */
function pipelineOf(mode: PipelineMode, text: string): Pipeline {
  const steps = text.split('; ').map((step) => {
    const [kind, key, result] = step.split(' ') as [string, string, string];
    const outcome: Outcome =
      result === 'unknown' || result === 'failed'
        ? { status: result, error: '' }
        : { status: 'ok', reply: result };
    return { key, command: { kind } as Command, outcome };
  });
  return { client: 'c', mode, startMs: 0, steps };
}

const OK = /^$/;
const CYCLE = /^pipelines were reordered/;
const RAN = /^a pipelined command ran behind an unknown outcome/;

const ROWS: readonly [pipelines: string[], fenced: RegExp, strict: RegExp][] = [
  [['increment a 1; increment b 1', 'get b 1; get a 1', 'get b 0; get a 0'], OK, OK],
  [['get a 1; get b 1', 'get b 1; get a 1'], OK, OK],
  [['get a 937; get a 938; get a 937'], CYCLE, CYCLE],
  [['increment a 3; get a 1'], CYCLE, CYCLE],
  [['increment a 1; increment b 1', 'get b 1; get a 0'], OK, CYCLE],
  [['increment a 2; increment b 1', 'increment b 2; increment a 1'], OK, CYCLE],
  [
    ['increment a 1; getAndSet f 0; increment b 1', 'get b 1; delete g 0; setIfAbsent g 0; get a 0'],
    CYCLE,
    CYCLE,
  ],
  [['increment a 1; delete f 0; increment b 1', 'get b 1; getAndSet g 0; get a 0'], OK, CYCLE],
  [['increment a unknown; delete f 0'], RAN, RAN],
  [['increment a unknown; get b 0'], OK, RAN],
  [['increment a unknown; delete f failed', 'increment a failed; delete f 0'], OK, OK],
];

t.test('each history gets the verdict of its mode', async (t) => {
  for (const [texts, fenced, strict] of ROWS) {
    for (const [mode, expected] of [
      ['fenced', fenced],
      ['strict', strict],
    ] as const) {
      const problems = checkPipelines(texts.map((text) => pipelineOf(mode, text)));
      t.matchStrict(problems.join('\n'), expected, `${mode}: ${texts.join(' | ')}`);
    }
  }
});
