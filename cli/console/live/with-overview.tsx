/** Renders a view from the live overview, or the state that stands in for it. */
import type { ComponentChildren } from 'preact';
import type { Overview } from '../../../src/base/overview.ts';
import { ErrorState, Loading } from '../ui/states.tsx';
import { useOverview } from './use-overview.ts';

export function WithOverview({ children }: { children: (overview: Overview) => ComponentChildren }) {
  const { overview, error } = useOverview();
  if (overview !== undefined) return <>{children(overview)}</>;
  if (error === undefined) return <Loading label="Loading the cluster" />;
  return <ErrorState title="Could not load the cluster. The console keeps trying." error={error} />;
}
