/** The lines of the conditions in statuses. */
import type { ReportedStatus } from '../../src/base/node-status.ts';
import { conditionsOf, type Viewpoint } from '../../src/monitoring/conditions/conditions.ts';
import type { NodeReport } from '../../src/monitoring/status-fields.ts';

export function conditionTexts(reports: readonly NodeReport[], viewpoint?: Viewpoint): string[] {
  return conditionsOf(reports, viewpoint).map(({ text }) => text);
}

export function ownConditionTexts(status: ReportedStatus): string[] {
  return conditionTexts([{ name: status.name ?? 'a', address: '', status }]);
}
