/** The control that selects the theme. */
import { useStore } from '../store.ts';
import { THEME_CHOICES, type ThemeChoice, themeChoice } from './theme.ts';

const LABELS: Readonly<Record<ThemeChoice, string>> = {
  system: 'System',
  light: 'Light',
  dark: 'Dark',
};

export function ThemeSwitch() {
  return (
    <select
      class="theme-switch"
      aria-label="Theme"
      value={useStore(themeChoice)}
      onChange={(event) => themeChoice.set(event.currentTarget.value as ThemeChoice)}
    >
      {THEME_CHOICES.map((choice) => (
        <option key={choice} value={choice}>
          {LABELS[choice]}
        </option>
      ))}
    </select>
  );
}
