/** Terminal colours. */
import { styleText } from 'node:util';
import { ownSequence } from './terminal-filter.ts';

export interface Colour {
  bold(text: string): string;
  dim(text: string): string;
  red(text: string): string;
  green(text: string): string;
  yellow(text: string): string;
  cyan(text: string): string;
  magenta(text: string): string;
  blue(text: string): string;
}

type Environment = Readonly<Record<string, string | undefined>>;

/** If not `enabled`, the functions return their text unchanged. */
export function colour(enabled: boolean): Colour {
  const paint = (name: keyof Colour) => {
    if (!enabled) return (text: string) => text;
    const [open, close] = styleText(name, ' ', { validateStream: false }).split(' ').map(ownSequence);
    return (text: string) => `${open}${text}${close}`;
  };
  return {
    bold: paint('bold'),
    dim: paint('dim'),
    red: paint('red'),
    green: paint('green'),
    yellow: paint('yellow'),
    cyan: paint('cyan'),
    magenta: paint('magenta'),
    blue: paint('blue'),
  };
}

/**
 * Colour is on for terminals. NO_COLOR (https://no-color.org) disables it; otherwise FORCE_COLOR enables it anywhere.
 */
export function wantsColour(isTerminal: boolean, env: Environment): boolean {
  if (env.NO_COLOR) return false;
  if (env.FORCE_COLOR && env.FORCE_COLOR !== '0') return true;
  return isTerminal && env.TERM !== 'dumb';
}
