/** The controls of rebalancing: pause, resume, throttle and abort. */
import { useState } from 'preact/hooks';
import type { Overview } from '../../../../src/base/overview.ts';
import { formatBytes } from '../../format.ts';
import { Button } from '../../ui/button.tsx';
import { Card } from '../../ui/card.tsx';
import { TextField } from '../../ui/field.tsx';
import { type Change, throttleOf } from './operation.ts';
import { OperationRow } from './operation-row.tsx';

export interface ChangeCardProps {
  readonly overview: Overview;
  /** Why no change can be requested now. */
  readonly denial: string | undefined;
  readonly onChange: (change: Change) => void;
}

export function RebalancingCard({ overview: { cluster, moves }, denial, onChange }: ChangeCardProps) {
  const { isPaused, copyRate } = cluster;
  const [rate, setRate] = useState('');
  const [problem, setProblem] = useState<string>();
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    const change = throttleOf(rate);
    if (typeof change === 'string') setProblem(change);
    else onChange(change);
  };
  const onRate = (text: string): void => {
    setRate(text);
    setProblem(undefined);
  };
  const noChange = moves.moves === null ? 'No change is in progress.' : undefined;
  return (
    <Card title="Rebalancing" isFlush>
      <OperationRow
        title={isPaused ? 'Resume' : 'Pause'}
        text={
          isPaused
            ? 'Rebalancing is paused: no data moves, even if members join or leave.'
            : 'Stops moving data between members until you resume.'
        }
      >
        <Button disabledReason={denial} onClick={() => onChange({ change: isPaused ? 'resume' : 'pause' })}>
          {isPaused ? 'Resume…' : 'Pause…'}
        </Button>
      </OperationRow>
      <OperationRow
        title="Throttle"
        text={
          copyRate === undefined
            ? 'The copy rate has no limit.'
            : `Each receiving member copies at most ${formatBytes(copyRate)}/s.`
        }
      >
        <form class="operation-controls" onSubmit={onSubmit}>
          <TextField
            label="Rate limit"
            placeholder="20MB/s"
            value={rate}
            onValue={onRate}
            error={problem}
            disabled={denial !== undefined}
          />
          <Button type="submit" disabledReason={denial}>
            Limit…
          </Button>
          {copyRate !== undefined && (
            <Button disabledReason={denial} onClick={() => onChange({ change: 'throttle' })}>
              Remove limit…
            </Button>
          )}
        </form>
      </OperationRow>
      <OperationRow
        title="Abort"
        text={`Cancels unfinished changes, except the removal of dead members. ${noChange ?? ''}`}
      >
        <Button disabledReason={denial ?? noChange} onClick={() => onChange({ change: 'abort' })}>
          Abort…
        </Button>
      </OperationRow>
    </Card>
  );
}
