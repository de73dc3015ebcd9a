/** Shows the plan of a cluster change, or the node's refusal, and asks before it commits the change. */
import { useEffect, useState } from 'preact/hooks';
import type { Overview } from '../../../../src/base/overview.ts';
import type { ChangePlan } from '../../../../src/membership/changes/change-plan.ts';
import { requestJson } from '../../api/client.ts';
import { useResource } from '../../api/use-resource.ts';
import { ConfirmDialog } from '../../ui/dialog.tsx';
import { TextField } from '../../ui/field.tsx';
import { ErrorNotice, Loading, Notice } from '../../ui/states.tsx';
import { type Change, wordingOf } from './operation.ts';
import { OtherConsoles } from './other-consoles.tsx';
import { PlanTable } from './plan-table.tsx';
import { type ChangeApi, commitReviewed, isLossRefusal, needsForce, review } from './review.ts';

const API: ChangeApi = {
  cluster: () => requestJson('v1/cluster'),
  plan: async (json) =>
    (await requestJson<{ plan: ChangePlan }>('v1/cluster/changes?plan', { method: 'POST', json })).plan,
  commit: (json) => requestJson('v1/cluster/changes', { method: 'POST', json }),
};

interface ChangeDialogProps {
  readonly change: Change;
  readonly overview: Overview;
  readonly onCommitted: () => void;
  readonly onClose: () => void;
}

export function ChangeDialog({ change, overview, onCommitted, onClose }: ChangeDialogProps) {
  const { action, effect, isDangerous = false } = wordingOf(change);
  const name = 'name' in change ? change.name : '';
  /** The refusal that says which writes are at risk. */
  const [risk, setRisk] = useState<unknown>();
  const [isLossAccepted, setLossAccepted] = useState(false);
  const [typedName, setTypedName] = useState('');
  const [staleCount, setStaleCount] = useState(0);
  const { data: reviewed, error } = useResource(async () => {
    if (!isLossAccepted) return review(API, change);
    const accepted = await review(API, { change: 'remove', name, acceptLoss: true });
    // More members may have died since the refusal. The risk that is shown must be no older than the plan.
    await API.plan(change).catch((refusal: unknown) => {
      if (!isLossRefusal(refusal)) throw refusal;
      setRisk(refusal);
    });
    return accepted;
  }, [isLossAccepted, staleCount]);
  useEffect(() => {
    if (isLossRefusal(error)) setRisk(error);
  }, [error]);

  const onConfirm = async (): Promise<'stay-open' | undefined> => {
    try {
      if ((await commitReviewed(API, reviewed!)) === 'committed') return void onCommitted();
      // The risk may have changed too, so it must be accepted anew.
      setStaleCount(staleCount + 1);
      setRisk(undefined);
      setLossAccepted(false);
      setTypedName('');
    } catch (failure) {
      // Only the commit asks the other members whether they are recovering.
      if (!isLossRefusal(failure)) throw failure;
      setRisk(failure);
    }
    return 'stay-open';
  };
  const blocker = (): string | undefined => {
    if (risk !== undefined && !isLossAccepted) return 'The node has refused this change.';
    if (reviewed === undefined) return 'There is no plan to confirm.';
    return isLossAccepted && typedName !== name ? `Type ${name} first.` : undefined;
  };

  return (
    <ConfirmDialog
      title={`${action}?`}
      confirmLabel={isLossAccepted ? `${action} and accept the loss` : action}
      isDangerous={isDangerous}
      disabledReason={blocker()}
      onConfirm={onConfirm}
      onClose={onClose}
    >
      <p>{effect}</p>
      {change.change === 'leave' && name === overview.node && (
        <Notice tone="warn">
          This console is served by {name}, and will go away with it.{' '}
          <OtherConsoles overview={overview} lead="Follow the progress on" />
        </Notice>
      )}
      {name !== '' && overview.cluster.isPaused && (
        <Notice>Rebalancing is paused, so no data moves until you resume it.</Notice>
      )}
      {staleCount > 0 && (
        <div key={staleCount} role="alert">
          <Notice tone="warn">
            The cluster changed after the plan was made, so nothing was done. Review the new plan, and confirm
            again.
          </Notice>
        </div>
      )}
      {risk !== undefined && (
        <>
          <ErrorNotice error={risk} />
          <label class="operation-check">
            <input
              type="checkbox"
              checked={isLossAccepted}
              onChange={(event) => setLossAccepted(event.currentTarget.checked)}
            />
            Accept the permanent loss of writes that are stored only on dead members
          </label>
        </>
      )}
      {reviewed !== undefined && <PlanTable plan={reviewed.plan} />}
      {reviewed === undefined && error === undefined && <Loading label="Making the plan" />}
      {error !== undefined && !isLossRefusal(error) && <ErrorNotice error={error} />}
      {needsForce(error) && (
        <p class="muted small">The console does not force a change. Use kvcli for that.</p>
      )}
      {isLossAccepted && (
        <TextField label={`Type ${name} to confirm the loss`} value={typedName} onValue={setTypedName} />
      )}
    </ConfirmDialog>
  );
}
