/** The matrix of aimed faults. A cell is named `procedure/step/damage/role/down`, such as `resync/before/name-killed/source/other-down`. */
import { PROCEDURES, type Procedure } from './procedures.ts';

/** A bit flips in a stored value or name, under a running node or a killed one. The other two end the node anyway. */
const DAMAGES = ['value-running', 'value-killed', 'name-running', 'name-killed', 'tail', 'disk'] as const;
export type Damage = (typeof DAMAGES)[number];

export interface Cell {
  readonly name: string;
  readonly procedure: Procedure;
  readonly step: string;
  readonly damage: Damage;
  readonly victim: string;
  /** The node that goes down at the same moment. */
  readonly down: string | undefined;
}

export const CELLS: readonly Cell[] = Object.entries(PROCEDURES)
  .flatMap(([name, procedure]) =>
    Object.keys(procedure.steps).flatMap((step) => cellsOf(name, procedure, step)),
  )
  .filter(isPossible);

/** The cells whose names start with these segments; `*` stands for any segment. */
export function cellsMatching(pattern: string): Cell[] {
  const wanted = pattern.split('/');
  return CELLS.filter(({ name }) => wanted.every((part, i) => part === '*' || part === name.split('/')[i]));
}

/** Whether the damage strikes one node while another recovers lost data. */
export function isSecondLoss({ procedure: { cause }, victim }: Cell): boolean {
  return (cause === 'lost disk' || cause === 'lost tail') && victim !== 'c';
}

function cellsOf(prefix: string, procedure: Procedure, step: string): Cell[] {
  const roles = Object.entries(procedure.roles);
  return DAMAGES.flatMap((damage) =>
    roles.flatMap(([role, victim]) =>
      roles.map(([otherRole, other]) => ({
        name: `${prefix}/${step}/${damage}/${role}/${other === victim ? 'all-up' : `${otherRole}-down`}`,
        procedure,
        step,
        damage,
        victim,
        down: other === victim ? undefined : other,
      })),
    ),
  );
}

/** Before it returns or recovers, c is not running, and after a lost disk it has nothing to damage. */
function isPossible({ procedure, step, damage, victim }: Cell): boolean {
  if (step !== 'before' || victim !== 'c') return true;
  return procedure.cause !== 'lost disk' && !damage.endsWith('running');
}
