/** The value of `notify-keyspace-events`, in Redis's notation. */
import { EVENTS_BY_CLASS, type KeyEvent } from '../../../ops/key-events.ts';
import type { EventForm } from '../../../service/channels.ts';

export const NOTIFY_SETTING = 'notify-keyspace-events';

/** What `A` stands for. `d` is the class of modules, which has no events here. */
const ALL = 'g$lshzxetd';

export function flagsProblem(flags: string): string | undefined {
  if (/[^Ag$lshzxeKEtmdn]/.test(flags)) return "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";
  return flags.includes('m') ? "key-miss events are not supported; remove 'm'" : undefined;
}

/** In Redis's order. Unlike Redis 7.0, it keeps `n` beside `A`. */
export function canonicalFlags(flags: string): string {
  const present = (letters: string) => [...letters].filter((letter) => flags.includes(letter)).join('');
  return (flags.includes('A') || present(ALL) === ALL ? 'A' : present(ALL)) + present('nKE');
}

export function parseFlags(flags: string): { forms: EventForm[]; enabled: KeyEvent[] } {
  const classes = flags.replace('A', () => ALL);
  const forms: EventForm[] = [];
  if (flags.includes('K')) forms.push('keyspace');
  if (flags.includes('E')) forms.push('keyevent');
  const enabled = Object.entries(EVENTS_BY_CLASS).flatMap(([letter, events]) =>
    classes.includes(letter) ? events : [],
  );
  return { forms, enabled };
}
