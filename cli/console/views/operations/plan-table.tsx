/** The plan of a cluster change, in the words of `kvcli cluster plan`. */
import type { ChangePlan } from '../../../../src/membership/changes/change-plan.ts';
import { planRows, planSummary } from '../../../output/plan-text.ts';
import { Notice } from '../../ui/states.tsx';
import { type Column, Table } from '../../ui/table.tsx';

const COLUMNS = ['Name', 'Change', 'Share', 'After', 'Copies', 'Bytes'].map(
  (header, i): Column<readonly string[]> => ({
    header,
    cell: (row) => row[i],
    isNumeric: i >= 2,
    isOptional: header === 'Copies' || header === 'Bytes',
  }),
);

export function PlanTable({ plan }: { plan: ChangePlan }) {
  // In a large cluster, the member that joins or leaves must be in view without scrolling.
  const changing = new Set(
    plan.members.filter(({ before, after }) => before?.weight !== after?.weight).map(({ name }) => name),
  );
  const rows = planRows(plan).sort((a, b) => Number(changing.has(b[0]!)) - Number(changing.has(a[0]!)));
  return (
    <>
      {(plan.slots > 0 || changing.size > 0) && (
        <div class="plan-table">
          <Table label="Plan" columns={COLUMNS} rows={rows} rowKey={(row) => row[0]!} />
        </div>
      )}
      <p>
        <strong>Plan:</strong> {planSummary(plan)}.
      </p>
      {plan.warnings?.map((warning) => (
        <Notice key={warning} tone="warn">
          {warning}
        </Notice>
      ))}
    </>
  );
}
