/** Repairs the serving node, which is the only one that the HTTP API can repair, and shows the result. */
import { useState } from 'preact/hooks';
import { REQUEST_TIMEOUT_MS_MAX } from '../../../../src/base/limits.ts';
import type { Overview } from '../../../../src/base/overview.ts';
import type { RepairView } from '../../../../src/client/requests/views.ts';
import { repairReport } from '../../../output/repair-text.ts';
import { requestJson } from '../../api/client.ts';
import { plural } from '../../format.ts';
import { Button } from '../../ui/button.tsx';
import { Card } from '../../ui/card.tsx';
import { ConfirmDialog } from '../../ui/dialog.tsx';
import { ErrorNotice, Notice } from '../../ui/states.tsx';
import { OperationRow } from './operation-row.tsx';
import { OtherConsoles } from './other-consoles.tsx';

type Run =
  | { readonly state: 'waiting' | 'outlasted' }
  | { readonly state: 'ended'; readonly summary: RepairView }
  | { readonly state: 'failed'; readonly error: unknown };

export function RepairCard({ overview, denial }: { overview: Overview; denial: string | undefined }) {
  const { node, members, cluster } = overview;
  const [isAsking, setAsking] = useState(false);
  const [run, setRun] = useState<Run>();
  const isRunning =
    run?.state === 'waiting' || members.some(({ name, repair }) => name === node && repair !== undefined);
  const slots = cluster.members.find(({ name }) => name === node)?.slots ?? 0;
  const down = members.filter(({ state }) => state === 'down').map(({ name }) => name);
  // The dialog closes at once, so that it does not hide the progress.
  const start = async (): Promise<void> => {
    setRun({ state: 'waiting' });
    void repair().then(setRun);
  };
  return (
    <Card title="Repair" isFlush>
      <OperationRow
        title={`Repair ${node}`}
        text={`Compares the slots of ${node} with their other replicas now, and fixes the differences.`}
      >
        <Button
          disabledReason={denial ?? (isRunning ? 'A repair is running.' : undefined)}
          onClick={() => setAsking(true)}
        >
          Repair…
        </Button>
      </OperationRow>
      <div class="operation-more">
        <div role="status">{run && <RunNotice run={run} node={node} isRunning={isRunning} />}</div>
        <p class="muted small">
          A console repairs only the node that serves it; <code>kvcli repair --all</code> repairs every
          member. <OtherConsoles overview={overview} lead="Other consoles" />
        </p>
      </div>
      {isAsking && (
        <ConfirmDialog
          title={`Repair ${node}?`}
          confirmLabel={`Repair ${node}`}
          onConfirm={start}
          onClose={() => setAsking(false)}
        >
          <p>
            Requests are served as usual. A repair cannot be stopped, and continues if you close this page.
          </p>
          <p>
            <strong>Plan:</strong> {node} compares its {plural(slots, 'slot')} with every live replica, and
            both sides keep the newer version of each key.
          </p>
          {down.length > 0 && (
            <Notice tone="warn">Members that are down are skipped: {down.join(', ')}.</Notice>
          )}
        </ConfirmDialog>
      )}
    </Card>
  );
}

async function repair(): Promise<Run> {
  try {
    const query = { timeout: `${REQUEST_TIMEOUT_MS_MAX}ms` };
    const body = await requestJson<RepairView | { repair: unknown }>('v1/repair', {
      method: 'POST',
      query,
    });
    return 'repair' in body ? { state: 'outlasted' } : { state: 'ended', summary: body };
  } catch (error) {
    return { state: 'failed', error };
  }
}

function RunNotice({ run, node, isRunning }: { run: Run; node: string; isRunning: boolean }) {
  if (run.state === 'failed') return <ErrorNotice error={run.error} isWrite />;
  if (run.state !== 'ended') {
    if (isRunning) return <Notice>The repair is running.</Notice>;
    return (
      <Notice>
        The repair has ended. It outlasted the request, so its totals are unknown; the Ring view shows any
        slots that are still divergent.
      </Notice>
    );
  }
  const { isComplete, outcome, compared, transferred, problems } = repairReport(run.summary);
  return (
    <Notice tone={isComplete ? 'ok' : 'warn'}>
      {[`${node}: ${outcome}: ${compared}`, transferred, ...problems].map((line) => (
        <p key={line}>{line}</p>
      ))}
    </Notice>
  );
}
