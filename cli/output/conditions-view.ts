/** Renders the conditions of a cluster for `kvcli status` and `kvcli health`. Each has a line that starts with `!`, and its details below. */
import { type Condition, conditionDetail } from '../../src/base/condition.ts';
import type { Colour } from './colour.ts';

const COLOURS = { critical: 'red', warning: 'yellow', notice: 'dim' } as const;

export function conditionLines(conditions: readonly Condition[], colour: Colour): string[] {
  const lines = conditions.flatMap((condition) => [
    `${colour[COLOURS[condition.severity]]('!')} ${condition.text}`,
    `  ${colour.dim(conditionDetail(condition))}`,
  ]);
  const mayWorry = conditions.some(({ severity }) => severity !== 'notice');
  if (mayWorry && !conditions.some(({ failsRequests }) => failsRequests))
    lines.push('Every key still has its quorum, so requests succeed.');
  return lines;
}
