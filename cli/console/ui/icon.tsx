/** Decorative line icons, and the tones that pair a colour with a shape. */

export type Tone = 'neutral' | 'info' | 'ok' | 'warn' | 'bad';

const CIRCLE = 'M8 1.75a6.25 6.25 0 1 0 0 12.5a6.25 6.25 0 0 0 0-12.5z';

const PATHS = {
  neutral: `${CIRCLE}M5.5 8h5`,
  info: `${CIRCLE}M8 7.5v3.5M8 5v.01`,
  ok: `${CIRCLE}M5.25 8.25l2 2l3.5-4.25`,
  warn: 'M8 2l6.5 11.5h-13zM8 6.5v3M8 11.5v.01',
  bad: `${CIRCLE}M5.75 5.75l4.5 4.5M10.25 5.75l-4.5 4.5`,
  clock: `${CIRCLE}M8 4.75V8l2.25 1.5`,
  lock: 'M3.5 7h9v6.75h-9zM5.5 7V4.75a2.5 2.5 0 0 1 5 0V7',
  folder: 'M1.75 3.25h4.5l1.5 1.75h6.5v7.75h-12.5z',
  edit: 'M2.5 13.5l.75-3.25L11 2.5L13.5 5l-7.75 7.75zM9.5 4L12 6.5',
  trash: 'M2.5 4.25h11M6 4.25v-2h4v2M4 4.25l.5 9.5h7l.5-9.5M6.75 7v4M9.25 7v4',
  up: 'M4.5 9.75L8 6.25l3.5 3.5',
  down: 'M4.5 6.25L8 9.75l3.5-3.5',
} as const;

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { readonly name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
