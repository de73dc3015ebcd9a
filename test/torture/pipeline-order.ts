/**
 * Checks the order within Redis pipelines, against the rule in `cli/docs/pipelines.md`.
 *
 * The replies of increments and reads place each of them in the sequence of its counter's values. The mode of a pipeline orders some of its
 * commands. If all commands took effect at some instant, these two orders form no cycle.
 */
import { formatTime, formatValue, type Pipeline } from './history.ts';

type Step = Pipeline['steps'][number];

const ACQUIRES: ReadonlySet<string> = new Set(['setIfAbsent', 'getAndSet']);
const RELEASES: ReadonlySet<string> = new Set(['delete', 'getAndDelete', 'getAndSet']);

/** Pipelines must be too short for a long run, and only increments may write a key that they read. @returns the problems. */
export function checkPipelines(pipelines: readonly Pipeline[]): string[] {
  const graph = new Graph();
  const problems: string[] = [];
  for (const pipeline of pipelines) {
    for (const step of pipeline.steps) graph.addValueOrder(step);
    for (const [earlier, later] of orderedPairs(pipeline)) {
      if (later.outcome.status !== 'ok') continue;
      if (earlier.outcome.status === 'ok') graph.addEdge(earlier, later);
      else if (earlier.outcome.status === 'unknown' && problems.length === 0)
        problems.push(`a pipelined command ran behind an unknown outcome\n    ${formatPipeline(pipeline)}`);
    }
  }
  const cycle = graph.findCycle();
  if (cycle.size === 0) return problems;
  const involved = pipelines.filter(({ steps }) => steps.some((step) => cycle.has(step)));
  const lines = involved.map((pipeline) => formatPipeline(pipeline, cycle));
  return [
    ...problems,
    ['pipelines were reordered: the marked commands form a cycle', ...lines].join('\n    '),
  ];
}

function orderedPairs({ mode, steps }: Pipeline): [Step, Step][] {
  const isOrdered = (earlier: Step, later: Step) =>
    mode === 'strict' ||
    earlier.key === later.key ||
    ACQUIRES.has(earlier.command.kind) ||
    RELEASES.has(later.command.kind);
  return steps.flatMap((later, i) =>
    steps
      .slice(0, i)
      .flatMap((earlier): [Step, Step][] => (isOrdered(earlier, later) ? [[earlier, later]] : [])),
  );
}

/** A command, or a label for the instant just before a counter reached a value (`before 3 k`) or just after (`after 3 k`). */
type Node = Step | string;

class Graph {
  /** For each node, those that come before it. */
  readonly #earlier = new Map<Node, Node[]>();
  readonly #highest = new Map<string, number>();

  addEdge(earlier: Node, later: Node): void {
    const known = this.#earlier.get(later);
    if (known === undefined) this.#earlier.set(later, [earlier]);
    else known.push(earlier);
  }

  addValueOrder(step: Step): void {
    const { key, command, outcome } = step;
    if (outcome.status !== 'ok' || (command.kind !== 'get' && command.kind !== 'increment')) return;
    const value = Number(outcome.reply);
    // Increments of unknown outcome leave gaps, so the values are linked whether a command observed them or not.
    for (let next = this.#highest.get(key) ?? 0; next <= value; next++) {
      this.addEdge(`before ${next} ${key}`, `after ${next} ${key}`);
      this.addEdge(`after ${next} ${key}`, `before ${next + 1} ${key}`);
      this.#highest.set(key, next + 1);
    }
    const isRead = command.kind === 'get';
    this.addEdge(`${isRead ? 'after' : 'before'} ${value} ${key}`, step);
    this.addEdge(step, isRead ? `before ${value + 1} ${key}` : `after ${value} ${key}`);
  }

  /** The nodes of one cycle; empty if there is none. Depth-first, with a stack of its own because paths are long. */
  findCycle(): Set<Node> {
    const finished = new Set<Node>();
    for (const root of this.#earlier.keys()) {
      const path = [root];
      const onPath = new Set(path);
      while (path.length > 0) {
        const node = path.at(-1)!;
        const next = this.#earlier.get(node)?.find((each) => !finished.has(each));
        if (next === undefined) {
          finished.add(node);
          onPath.delete(path.pop()!);
        } else if (onPath.has(next)) return new Set(path.slice(path.indexOf(next)));
        else {
          path.push(next);
          onPath.add(next);
        }
      }
    }
    return new Set();
  }
}

function formatPipeline({ client, mode, startMs, steps }: Pipeline, marked?: ReadonlySet<Node>): string {
  const texts = steps.map((step) => {
    const { key, command, outcome } = step;
    const result = outcome.status === 'ok' ? formatValue(outcome.reply) : outcome.status;
    return `${marked?.has(step) ? '>' : ''}${command.kind}(${key}) -> ${result}`;
  });
  return `${formatTime(startMs)} ${client} ${mode}: ${texts.join('; ')}`;
}
