/** Light or dark: the system's setting, unless the user has chosen one. */
import { readSetting, writeSetting } from '../storage.ts';
import { Store, useStore } from '../store.ts';

export const THEME_CHOICES = ['system', 'light', 'dark'] as const;
export type ThemeChoice = (typeof THEME_CHOICES)[number];

const SETTING = 'theme';
const systemDark = matchMedia('(prefers-color-scheme: dark)');

export const themeChoice = new Store<ThemeChoice>(
  THEME_CHOICES.find((choice) => choice === readSetting('localStorage', SETTING)) ?? 'system',
);
const theme = new Store<'light' | 'dark'>('light');

/** Applies the theme, now and whenever it changes. */
export function applyTheme(): void {
  const apply = (): void => {
    const choice = themeChoice.value;
    const effective = choice !== 'system' ? choice : systemDark.matches ? 'dark' : 'light';
    document.documentElement.dataset.theme = effective;
    theme.set(effective);
  };
  apply();
  systemDark.addEventListener('change', apply);
  themeChoice.subscribe((choice) => {
    writeSetting('localStorage', SETTING, choice);
    apply();
  });
}

/** The theme in effect. A canvas must be redrawn when it changes. */
export function useTheme(): 'light' | 'dark' {
  return useStore(theme);
}

/** The current value of a CSS colour, or of a token such as `--accent`, in a form that a canvas accepts. */
export function resolveColor(value: string): string {
  const probe = document.body.appendChild(document.createElement('span'));
  probe.style.color = value.startsWith('--') ? `var(${value})` : value;
  const { color } = getComputedStyle(probe);
  probe.remove();
  return color;
}
