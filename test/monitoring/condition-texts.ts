/** The lines of the conditions in statuses. */
import type { ReportedStatus } from '../../src/base/node-status.js';
import { conditionsOf, type Viewpoint } from '../../src/monitoring/conditions/conditions.js';
import type { NodeReport } from '../../src/monitoring/status-fields.js';

export function conditionTexts(reports: readonly NodeReport[], viewpoint?: Viewpoint): string[] {
  return conditionsOf(reports, viewpoint).map(({ text }) => text);
}

export function ownConditionTexts(status: ReportedStatus): string[] {
  return conditionTexts([{ name: status.name ?? 'a', address: '', status }]);
}
