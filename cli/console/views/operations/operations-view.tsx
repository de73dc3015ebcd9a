/** The Operations view: repair, the controls of rebalancing, and the removal of members. */
import './operations.css';
import { useState } from 'preact/hooks';
import type { Overview } from '../../../../src/base/overview.ts';
import { ActivityCard } from '../../activity/activity-card.tsx';
import { WithOverview } from '../../live/with-overview.tsx';
import { useDenial } from '../../session/session.ts';
import { announce } from '../../ui/announce.tsx';
import { Notice } from '../../ui/states.tsx';
import { ChangeDialog } from './change-dialog.tsx';
import { MembersCard } from './members-card.tsx';
import { type Change, wordingOf } from './operation.ts';
import { RebalancingCard } from './rebalancing-card.tsx';
import { RepairCard } from './repair-card.tsx';

export function OperationsView() {
  return <WithOverview>{(overview) => <Operations overview={overview} />}</WithOverview>;
}

function Operations({ overview }: { overview: Overview }) {
  const [repairDenial, changeDenial] = [useDenial('repair'), useDenial('changeCluster')];
  const denials = [changeDenial, repairDenial].filter((denial) => denial !== undefined);
  const [asked, setAsked] = useState<Change>();
  const [last, setLast] = useState<{ outcome: string; at: string }>();
  const onCommitted = (change: Change): void => {
    const { outcome } = wordingOf(change);
    setLast({ outcome, at: new Date().toLocaleTimeString() });
    announce(outcome);
  };
  return (
    <div class="operations">
      <div class="stack">
        {denials.length > 0 && (
          <Notice>{denials.join(' ')} Ask an administrator, or sign in as another user.</Notice>
        )}
        <RebalancingCard overview={overview} denial={changeDenial} onChange={setAsked} />
        <MembersCard overview={overview} denial={changeDenial} onChange={setAsked} />
        <RepairCard overview={overview} denial={repairDenial} />
      </div>
      <div class="stack operations-side">
        <ActivityCard overview={overview} />
        {last && (
          <Notice tone="ok">
            <span class="muted">{last.at}</span> {last.outcome}
          </Notice>
        )}
      </div>
      {asked && (
        <ChangeDialog
          change={asked}
          overview={overview}
          onCommitted={() => onCommitted(asked)}
          onClose={() => setAsked(undefined)}
        />
      )}
    </div>
  );
}
