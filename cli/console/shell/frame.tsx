/** The frame around every view: navigation, the user, the serving node and its state. */
import { useEffect, useErrorBoundary, useRef } from 'preact/hooks';
import type { Identity } from '../../../src/base/identity.ts';
import { authorization } from '../api/client.ts';
import { hrefOf, useRoute } from '../route.ts';
import { denialOf } from '../session/abilities.ts';
import { outage, signOut } from '../session/session.ts';
import { useStore } from '../store.ts';
import { Badge } from '../ui/badge.tsx';
import { Button } from '../ui/button.tsx';
import { Empty, ErrorState, NotPermitted } from '../ui/states.tsx';
import { Brand } from './brand.tsx';
import { OutageNotice } from './outage-notice.tsx';
import { ThemeSwitch } from './theme-switch.tsx';
import { VIEWS, type View } from './views.ts';

export function Frame({ identity }: { identity: Identity }) {
  const route = useRoute();
  const isDown = useStore(outage) !== undefined;
  const denialFor = ({ needs }: View) => needs && denialOf(identity, needs);
  const view = VIEWS.find((each) => (route.view === '' ? !denialFor(each) : each.name === route.view));
  const title = view?.title ?? 'Page not found';
  const heading = useRef<HTMLHeadingElement>(null);
  const shownView = useRef(view);
  useEffect(() => {
    document.title = `${title} · ${identity.node} · Quoral`;
  }, [title, identity.node]);
  useEffect(() => {
    // As after a page load, keyboard and screen reader users continue at the top of the new view.
    if (shownView.current !== view && !heading.current?.closest('main')?.contains(document.activeElement))
      heading.current?.focus();
    shownView.current = view;
  }, [view]);
  return (
    <>
      <header class="top-bar">
        <Button class="skip-link" onClick={() => heading.current?.focus()}>
          Skip to content
        </Button>
        <Brand />
        <nav aria-label="Views">
          {VIEWS.map(({ name, title }) => (
            <a key={name} href={hrefOf(name)} aria-current={name === view?.name ? 'page' : undefined}>
              {title}
            </a>
          ))}
        </nav>
        <div class="top-bar-end">
          <ThemeSwitch />
          <Account identity={identity} />
        </div>
      </header>
      <main class="page stack">
        <OutageNotice />
        <div class="page-head">
          <h1 ref={heading} tabIndex={-1}>
            {title}
          </h1>
          <p class="muted">
            As seen by <strong>{identity.node}</strong> {isDown && <Badge tone="bad">Out of date</Badge>}
          </p>
        </div>
        {view === undefined ? (
          <Empty title="The console has no such page">Choose a view above.</Empty>
        ) : (
          <ViewContent
            key={view.name}
            view={view}
            denial={view.hasOwnDenials ? undefined : denialFor(view)}
          />
        )}
      </main>
    </>
  );
}

function Account({ identity: { user, hasLogins } }: { identity: Identity }) {
  const hasSignedIn = useStore(authorization) !== undefined;
  if (!hasLogins) return null;
  return (
    <>
      <span class="account muted" title={`Signed in as ${user}`}>
        <span class="visually-hidden">Signed in as </span>
        {user}
      </span>
      <Button isSmall onClick={signOut}>
        {hasSignedIn ? 'Sign out' : 'Sign in'}
      </Button>
    </>
  );
}

/** A defect in one view leaves the navigation working. */
function ViewContent({ view: { Content }, denial }: { view: View; denial: string | undefined }) {
  const [error, retry] = useErrorBoundary((failure) => console.error(failure));
  if (denial !== undefined) return <NotPermitted reason={denial} />;
  return error ? <ErrorState title="This view failed" error={error} onRetry={retry} /> : <Content />;
}
