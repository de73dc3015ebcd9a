/** The Ring view: where the data is, and what is moving it. The URL holds the member and the colouring. */
import './ring.css';
import { useState } from 'preact/hooks';
import type { Overview } from '../../../../src/base/overview.ts';
import { ActivityCard } from '../../activity/activity-card.tsx';
import { WithOverview } from '../../live/with-overview.tsx';
import { navigate, useRoute } from '../../route.ts';
import { Button } from '../../ui/button.tsx';
import { Card } from '../../ui/card.tsx';
import { ErrorNotice, ErrorState, Loading } from '../../ui/states.tsx';
import { Tabs } from '../../ui/tabs.tsx';
import { COLOURINGS } from './colouring.ts';
import { Shares } from './shares.tsx';
import { SlotExplorer } from './slot-explorer.tsx';
import { useSlotIndex } from './use-slot-index.ts';

const TABS = COLOURINGS.map((id) => ({ id, label: id.charAt(0).toUpperCase() + id.slice(1) }));

export function RingView() {
  return <WithOverview>{(overview) => <Ring overview={overview} />}</WithOverview>;
}

function Ring({ overview }: { overview: Overview }) {
  const { params } = useRoute();
  const setParam = (name: string, value: string | undefined): void =>
    navigate('ring', { ...Object.fromEntries(params), [name]: value }, { replace: true });
  const colouring = COLOURINGS.find((each) => each === params.get('by')) ?? 'owner';
  const member = overview.members.find(({ name }) => name === params.get('member'))?.name;
  const [isTable, setTable] = useState(false);
  const { data: index, error, reload } = useSlotIndex(overview);
  const actions = (
    <>
      {member !== undefined && (
        <Button isSmall onClick={() => setParam('member', undefined)}>
          Show all slots
        </Button>
      )}
      <Button isSmall onClick={() => setTable(!isTable)}>
        {isTable ? 'Show as map' : 'Show as table'}
      </Button>
    </>
  );
  const note =
    member === undefined ? 'each key belongs to one of 4,096' : `that ${member} stores or will receive`;
  return (
    <div class="ring">
      <Card title="Slots" note={note} actions={actions}>
        {index === undefined ? (
          error === undefined ? (
            <Loading label="Loading the slots" />
          ) : (
            <ErrorState error={error} onRetry={reload} />
          )
        ) : (
          <Tabs label="Colour by" tabs={TABS} selected={colouring} onSelect={(id) => setParam('by', id)}>
            <div class="stack">
              {error !== undefined && <ErrorNotice error={error} />}
              <SlotExplorer
                index={index}
                members={overview.members}
                colouring={colouring}
                isTable={isTable}
                member={member}
                linkedKey={params.get('key') ?? ''}
              />
            </div>
          </Tabs>
        )}
      </Card>
      <div class="stack">
        <Shares overview={overview} selected={member} onSelect={(name) => setParam('member', name)} />
        <ActivityCard overview={overview} />
      </div>
    </div>
  );
}
