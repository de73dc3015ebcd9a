/** The views, in the order of the navigation. */
import type { ComponentType } from 'preact';
import type { ViewName } from '../route.ts';
import type { Ability } from '../session/abilities.ts';
import { EventsView } from '../views/events/events-view.tsx';
import { KeysView } from '../views/keys/keys-view.tsx';
import { LoadView } from '../views/load/load-view.tsx';
import { MembersView } from '../views/members/members-view.tsx';
import { OperationsView } from '../views/operations/operations-view.tsx';
import { OverviewView } from '../views/overview/overview-view.tsx';
import { RingView } from '../views/ring/ring-view.tsx';
import { SpaceView } from '../views/space/space-view.tsx';

export interface View {
  readonly name: ViewName;
  /** The shell renders it as the page's heading. */
  readonly title: string;
  readonly Content: ComponentType;
  /** Without it, the shell shows the reason instead of the view. */
  readonly needs?: Ability;
  /** Parts of the view work without `needs`, so the shell shows it anyway, though not as the start page. */
  readonly hasOwnDenials?: boolean;
}

export const VIEWS: readonly View[] = [
  { name: 'overview', title: 'Overview', Content: OverviewView, needs: 'status' },
  { name: 'members', title: 'Members', Content: MembersView, needs: 'status' },
  { name: 'ring', title: 'Ring', Content: RingView, needs: 'status' },
  { name: 'load', title: 'Load', Content: LoadView, needs: 'status', hasOwnDenials: true },
  { name: 'keys', title: 'Keys', Content: KeysView },
  { name: 'space', title: 'Space', Content: SpaceView, needs: 'scan' },
  { name: 'events', title: 'Events', Content: EventsView, needs: 'events' },
  { name: 'operations', title: 'Operations', Content: OperationsView, needs: 'status' },
];
