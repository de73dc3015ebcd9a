/**
 * The one word for a member's state, with its duration and the next step, for `kvcli` and the web console. JSON has the raw states of the
 * failure detector and of the member instead.
 */
import { spellDuration } from '../base/duration.js';
import type { Outage } from '../base/overview.js';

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
  /** Undefined for a member that reports its own problems. */
  readonly advice: string | undefined;
}

type Wording = readonly [word: string, tone: MemberWords['tone'], advice?: string];

const UNRESPONSIVE: Wording = ['unresponsive', 'warn', 'check its load, and the network to it'];

const WORDINGS: ReadonlyMap<string, Wording> = new Map<string, Wording>([
  ['serving', ['up', 'ok']],
  ['syncing', ['recovering', 'warn']],
  ['joining', ['joining', 'warn']],
  ['suspect', UNRESPONSIVE],
  ['no answer', UNRESPONSIVE],
  ['unreachable', ['unreachable', 'bad', 'it is running, so repair the link to it']],
  ['storage-failed', ['storage-failed', 'bad']],
  ['removed', ['removed', 'bad']],
  ['disowned', ['replaced', 'bad']],
]);

export function describeMember(member: MemberCondition): MemberWords {
  const [word, tone, advice] = wordingOf(member);
  const isExcused = member.absence === 'excused' && word !== 'resyncing';
  return { word, phrase: word + spanOf(member.outage), tone, isExcused, advice };
}

/** Such as `n3 has been down for 13 minutes (connection refused): start it, …`. */
export function memberSentence(member: MemberCondition, reason?: string): string {
  const { word, phrase, isExcused, advice } = describeMember(member);
  return [
    `${member.name} ${phrase === word ? 'is' : 'has been'} ${phrase}`,
    reason ? ` (${reason})` : '',
    isExcused ? '; it is excused, and will resync when it returns' : '',
    advice === undefined ? '' : `: ${advice}`,
  ].join('');
}

function wordingOf({ name, state, absence, outage, isGivenUp }: MemberCondition): Wording {
  if (absence !== undefined && (state === 'serving' || state === 'syncing')) return ['resyncing', 'warn'];
  if (state !== 'down') return WORDINGS.get(state) ?? [state, 'warn'];
  const [word, step] = outage?.isPlanned ? ['stopped', 'start it'] : ['down', 'start it or reconnect it'];
  if (isGivenUp) return [word, 'bad', 'wait for its removal to finish'];
  return [word, 'bad', `${step}, or run "kvcli cluster remove ${name}" if it is lost for good`];
}

function spanOf(outage: Outage | undefined): string {
  if (outage === undefined || outage.forMs < 1000) return '';
  return ` for ${outage.isLowerBound ? 'at least ' : ''}${spellDuration(outage.forMs)}`;
}
