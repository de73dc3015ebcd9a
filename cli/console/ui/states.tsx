/** What a view shows in place of data, and notices that it shows beside data. */
import './states.css';
import type { ComponentChildren } from 'preact';
import { ApiError, hasCode, sentenceOf } from '../api/api-error.ts';
import { Button } from './button.tsx';
import { Icon, type IconName, type Tone } from './icon.tsx';

export function Empty({ title, children }: { title: string; children?: ComponentChildren }) {
  return <State title={title}>{children}</State>;
}

/** Appears after a moment, so that a fast response causes no flicker. */
export function Loading({ label = 'Loading' }: { label?: string }) {
  return (
    <div class="state state-loading" role="status">
      <span class="spinner" />
      <p class="muted">{label}…</p>
    </div>
  );
}

export function NotPermitted({ reason }: { reason: string }) {
  return (
    <State icon="lock" title="Not permitted">
      {reason} Ask an administrator, or sign in as another user.
    </State>
  );
}

/** A failed load. A denied request shows as {@link NotPermitted}. */
export function ErrorState(props: { error: unknown; title?: string; onRetry?: () => void }) {
  const { error, title = 'Could not load this', onRetry } = props;
  if (hasCode(error, 'PERMISSION_DENIED')) return <NotPermitted reason={sentenceOf(error)} />;
  return (
    <div role="alert">
      <State
        icon="bad"
        tone="bad"
        title={title}
        action={onRetry && <Button onClick={onRetry}>Try again</Button>}
      >
        {sentenceOf(error)}
      </State>
    </div>
  );
}

export function Notice({ tone = 'info', children }: { tone?: Tone; children: ComponentChildren }) {
  return (
    <div class={`notice tone-${tone}`}>
      <Icon name={tone} />
      <div>{children}</div>
    </div>
  );
}

/** A failed action. With `isWrite`, it warns if the action may have taken effect nevertheless. */
export function ErrorNotice({ error, isWrite = false }: { error: unknown; isWrite?: boolean }) {
  const isUnknown = isWrite && error instanceof ApiError && !error.definite;
  return (
    <div role="alert">
      <Notice tone="bad">
        {sentenceOf(error)}
        {isUnknown && ' The change may have taken effect. Check before you try again.'}
      </Notice>
    </div>
  );
}

interface StateProps {
  readonly title: string;
  readonly icon?: IconName;
  readonly tone?: Tone;
  readonly action?: ComponentChildren;
  readonly children: ComponentChildren;
}

function State({ title, icon, tone = 'neutral', action, children }: StateProps) {
  return (
    <div class={`state tone-${tone}`}>
      {icon && (
        <span class="state-icon">
          <Icon name={icon} />
        </span>
      )}
      <p class="state-title">{title}</p>
      {children && <div class="state-text muted">{children}</div>}
      {action}
    </div>
  );
}
