/** Tells screen readers about state changes. */
import { Store, useStore } from '../store.ts';

const KEPT_MAX = 5;

const messages = new Store<readonly { readonly id: number; readonly text: string }[]>([]);

export function announce(text: string): void {
  const id = (messages.value.at(-1)?.id ?? 0) + 1;
  messages.set([...messages.value, { id, text }].slice(-KEPT_MAX));
}

/** Messages may name keys, which the next user must not find. */
export function clearAnnouncements(): void {
  messages.set([]);
}

/** The live region. Each message is a new element, so that a repeated one is read again. */
export function Announcements() {
  return (
    <div class="visually-hidden" role="log" aria-live="polite" aria-label="Announcements">
      {useStore(messages).map(({ id, text }) => (
        <p key={id}>{text}</p>
      ))}
    </div>
  );
}
