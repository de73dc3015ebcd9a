/** Sorts the slots into the classes of one colouring of the slot map. The legend lists these classes. */
import { ALL_SLOTS } from '../../../../src/ring/slot.ts';
import { NOT_MOVING, type SlotIndex, STATE_LABELS, STEP_LABELS } from './slot-index.ts';

export const COLOURINGS = ['owner', 'divergence', 'movement', 'recovery'] as const;
export type Colouring = (typeof COLOURINGS)[number];

/** With more members, the colours are too close for a legend. */
export const MEMBER_COLOURS = 10;

/** Lightness, chroma and hue in OKLCH, for both themes. The first five, which most clusters use, are the furthest apart. */
const PALETTE = [
  [0.55, 0.18, 265],
  [0.68, 0.14, 160],
  [0.82, 0.15, 85],
  [0.58, 0.19, 28],
  [0.76, 0.15, 330],
  [0.8, 0.11, 220],
  [0.48, 0.11, 135],
  [0.48, 0.18, 325],
  [0.7, 0.16, 55],
  [0.6, 0.02, 260],
] as const;
/** Its multiples never repeat a hue, and consecutive ones are far apart. */
const GOLDEN_ANGLE = 137.508;

/** States differ in shape as well as in colour. */
export interface Swatch {
  /** A CSS colour. */
  readonly paint: string;
  readonly shape: 'square' | 'triangle' | 'frame' | 'circle' | 'dot';
}

export interface SlotClass extends Swatch {
  readonly label: string;
  readonly slots: readonly number[];
}

/** `ring.css` defines the colour `--paint-NAME` for each paint. */
type ClassRule = readonly [
  label: string,
  paint: string,
  shape: Swatch['shape'],
  has: (slot: number) => boolean,
];

/** @param index the member's position in the configuration. */
export function memberPaint(index: number): string {
  const colour = PALETTE[index] ?? [[0.52, 0.66, 0.8][index % 3], 0.11, (index * GOLDEN_ANGLE) % 360];
  return `oklch(${colour.join(' ')})`;
}

/** Each slot is in exactly one class, unless it has no owner. Classes may be empty. */
export function classify(index: SlotIndex, colouring: Colouring): SlotClass[] {
  if (colouring === 'owner') return byFirstOwner(index);
  return rulesOf(index, colouring).map(([label, paint, shape, has]) => ({
    label,
    paint: `var(--paint-${paint})`,
    shape,
    slots: ALL_SLOTS.filter(has),
  }));
}

function byFirstOwner({ map }: SlotIndex): SlotClass[] {
  const slots = map.members.map((): number[] => []);
  for (const [slot, [first]] of map.owners.entries()) if (first !== undefined) slots[first]!.push(slot);
  return map.members.map((label, i) => ({ label, paint: memberPaint(i), shape: 'square', slots: slots[i]! }));
}

function rulesOf(index: SlotIndex, colouring: Exclude<Colouring, 'owner'>): ClassRule[] {
  const inState = (state: string | undefined) => (slot: number) => index.state(slot) === state;
  const atStep = (step: string | undefined) => (slot: number) => index.step(slot) === step;
  const elsewhere: ClassRule = [`Not stored on ${index.map.node}`, 'none', 'dot', inState(undefined)];
  const recovering: ClassRule = [STATE_LABELS.unsynced, 'warn', 'circle', inState('unsynced')];
  switch (colouring) {
    case 'divergence':
      return [
        [STATE_LABELS.in_sync, 'good', 'square', inState('in_sync')],
        [STATE_LABELS.divergent, 'bad', 'triangle', inState('divergent')],
        [STATE_LABELS.unbuilt, 'idle', 'frame', inState('unbuilt')],
        recovering,
        elsewhere,
      ];
    case 'movement':
      return [
        [STEP_LABELS.queued, 'idle', 'frame', atStep('queued')],
        [STEP_LABELS.copying, 'active', 'circle', atStep('copying')],
        [STEP_LABELS.catching_up, 'warn', 'triangle', atStep('catching_up')],
        [STEP_LABELS.moved, 'good', 'square', atStep('moved')],
        [NOT_MOVING, 'none', 'dot', atStep(undefined)],
      ];
    case 'recovery':
      return [
        ['Intact', 'good', 'square', (slot) => ![undefined, 'unsynced'].includes(index.state(slot))],
        recovering,
        elsewhere,
      ];
  }
}

export function legendTitleOf({ map }: SlotIndex, colouring: Colouring): string {
  if (colouring === 'owner') return 'Slots by first replica';
  return colouring === 'movement' ? 'Slots by movement' : `Slots by state on ${map.node}`;
}

/** What a colouring shows, and what the serving node cannot know. */
export function captionOf({ map }: SlotIndex, colouring: Colouring): string {
  const onlyOwn = `${map.node} knows this only for the slots that it stores; for the others, open the console of one of their replicas.`;
  switch (colouring) {
    case 'owner':
      return `Each slot has the colour of its first replica.${map.members.length > MEMBER_COLOURS ? ' Some colours are similar.' : ''} Select a member to see all of its slots.`;
    case 'divergence':
      return `A slot is divergent if its last comparison with another replica failed to repair it. Replicas that are down are not compared. ${onlyOwn}`;
    case 'movement':
      return 'Slots move in 16 parts of four rows each. A slot counts as copying until its whole part is cut over.';
    case 'recovery':
      return `A node that has lost data, or was excused in a long outage, does not vote on a slot until it has caught up. ${onlyOwn}`;
  }
}
