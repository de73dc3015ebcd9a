/**
 * The one word for a member's state, with its duration, for `kvcli` and the web console. JSON has the raw states of the
 * failure detector and of the member instead.
 */
import { spellDuration } from '../base/duration.ts';
import type { Outage } from '../base/overview.ts';

/** What is known of a member. An `OverviewMember` is one; `member-condition.ts` derives one from statuses. */
export interface MemberCondition {
  readonly name: string;
  /** A `MemberState`, `unreachable`, or a state of a newer release. */
  readonly state: string;
  readonly absence?: string | undefined;
  readonly outage?: Outage | undefined;
  /** It has been removed as dead, and its slots are still moving. */
  readonly isGivenUp?: boolean;
}

export interface MemberWords {
  /** Such as `down`. */
  readonly word: string;
  /** Such as `down for 13 minutes`. */
  readonly phrase: string;
  readonly tone: 'ok' | 'warn' | 'bad';
  /** It is absent, and must resync when it returns. */
  readonly isExcused: boolean;
}

type Wording = readonly [word: string, tone: MemberWords['tone']];

const UNRESPONSIVE: Wording = ['unresponsive', 'warn'];

const WORDINGS: ReadonlyMap<string, Wording> = new Map<string, Wording>([
  ['serving', ['up', 'ok']],
  ['syncing', ['recovering', 'warn']],
  ['joining', ['joining', 'warn']],
  ['suspect', UNRESPONSIVE],
  ['no answer', UNRESPONSIVE],
  ['unreachable', ['unreachable', 'bad']],
  ['storage-failed', ['storage-failed', 'bad']],
  ['removed', ['removed', 'bad']],
  ['disowned', ['replaced', 'bad']],
]);

export function describeMember(member: MemberCondition): MemberWords {
  const [word, tone] = wordingOf(member);
  const isExcused = member.absence === 'excused' && word !== 'resyncing';
  return { word, phrase: word + spanOf(member.outage), tone, isExcused };
}

function wordingOf({ state, absence, outage }: MemberCondition): Wording {
  if (absence !== undefined && (state === 'serving' || state === 'syncing')) return ['resyncing', 'warn'];
  if (state !== 'down') return WORDINGS.get(state) ?? [state, 'warn'];
  return [outage?.isPlanned ? 'stopped' : 'down', 'bad'];
}

function spanOf(outage: Outage | undefined): string {
  if (outage === undefined || outage.forMs < 1000) return '';
  return ` for ${outage.isLowerBound ? 'at least ' : ''}${spellDuration(outage.forMs)}`;
}
