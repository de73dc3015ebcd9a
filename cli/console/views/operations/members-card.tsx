/** The operations that take a member out of the cluster. */
import { useState } from 'preact/hooks';
import { Button } from '../../ui/button.tsx';
import { Card } from '../../ui/card.tsx';
import { Field } from '../../ui/field.tsx';
import { OperationRow } from './operation-row.tsx';
import type { ChangeCardProps } from './rebalancing-card.tsx';

export function MembersCard({ overview: { members, cluster }, denial, onChange }: ChangeCardProps) {
  const leaving = new Map(cluster.members.map(({ name, leaving }) => [name, leaving]));
  const running = members.filter(({ name, state }) => state !== 'down' && leaving.get(name) === undefined);
  // A member that died while it was leaving still has to be removed.
  const dead = members.filter(({ name, state }) => state === 'down' && leaving.get(name) !== 'dead');
  const noneDown = dead.length === 0 ? 'No member is waiting to be removed.' : undefined;
  return (
    <Card title="Members" isFlush>
      <OperationRow title="Decommission" text="Moves a running member's data to the others, then removes it.">
        <MemberChoice
          label="Running member"
          action="Decommission…"
          members={running}
          denial={denial}
          onChoose={(name) => onChange({ change: 'leave', name })}
        />
      </OperationRow>
      <OperationRow
        title="Remove a dead member"
        text={`Gives up a member that will not return, and copies its keys from the other replicas. ${noneDown ?? ''}`}
      >
        <MemberChoice
          label="Dead member"
          action="Remove…"
          members={dead}
          denial={denial ?? noneDown}
          onChoose={(name) => onChange({ change: 'remove', name })}
        />
      </OperationRow>
    </Card>
  );
}

interface MemberChoiceProps {
  readonly label: string;
  readonly action: string;
  readonly members: readonly { readonly name: string }[];
  readonly denial: string | undefined;
  readonly onChoose: (name: string) => void;
}

/** No member is chosen by default. */
function MemberChoice({ label, action, members, denial, onChoose }: MemberChoiceProps) {
  const [wanted, setWanted] = useState('');
  const chosen = members.some(({ name }) => name === wanted) ? wanted : '';
  return (
    <div class="operation-controls operation-choice">
      <Field label={label}>
        {(control) => (
          <select
            {...control}
            value={chosen}
            disabled={denial !== undefined}
            onChange={(event) => setWanted(event.currentTarget.value)}
          >
            <option value="">{members.length === 0 ? 'None' : 'Choose'}</option>
            {members.map(({ name }) => (
              <option key={name} value={name}>
                {name}
              </option>
            ))}
          </select>
        )}
      </Field>
      <Button
        disabledReason={denial ?? (chosen === '' ? 'Choose a member first.' : undefined)}
        onClick={() => onChoose(chosen)}
      >
        {action}
      </Button>
    </div>
  );
}
