/** A short state label. Each tone but `neutral` has an icon, so that colour is never the only signal. */
import './badge.css';
import type { ComponentChildren } from 'preact';
import { Icon, type Tone } from './icon.tsx';

export function Badge({ tone = 'neutral', children }: { tone?: Tone; children: ComponentChildren }) {
  return (
    <span class={`badge tone-${tone}`}>
      {tone !== 'neutral' && <Icon name={tone} />}
      {children}
    </span>
  );
}
