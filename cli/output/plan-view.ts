/** Renders the plan of a cluster change: each member's share before and after, and the data to copy. */

import type { ChangePlan } from '../client.ts';
import { planRows, planSummary } from './plan-text.ts';
import { renderTable, type TableStyle } from './table.ts';

export function renderPlan(plan: ChangePlan, style: TableStyle): string {
  const columns = [
    { title: 'NAME' },
    { title: 'CHANGE' },
    { title: 'SHARE', align: 'right' },
    { title: 'AFTER', align: 'right' },
    { title: 'COPIES', align: 'right' },
    { title: 'BYTES', align: 'right' },
  ] as const;
  return `${renderTable(columns, planRows(plan), style)}\n${planSummary(plan)}\n`;
}
