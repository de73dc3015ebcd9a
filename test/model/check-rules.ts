/** Asserts that a model's rules are sufficient, and that each one is necessary. */
import type { Test } from 'tap';
import { type Model, search } from './search.ts';

/** @param rules each with the violation that follows without it. */
export function checkRules<Rule extends string, State extends object>(
  t: Pick<Test, 'equal'>,
  title: string,
  rules: Record<Rule, string>,
  model: (without?: Rule) => Model<State>,
): void {
  for (const rule of [undefined, ...(Object.keys(rules) as Rule[])]) {
    const { states, violation, trace } = search(model(rule));
    const name = rule === undefined ? title : `without "${rule}"`;
    t.equal(violation, rule && rules[rule], `${name} (${states} states)`, { trace });
  }
}
