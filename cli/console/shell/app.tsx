/** The root component: the console for a signed-in user, and otherwise what leads there. */
import './shell.css';
import type { ComponentChildren } from 'preact';
import { authorization } from '../api/client.ts';
import { outage, session, signOut } from '../session/session.ts';
import { useStore } from '../store.ts';
import { Announcements } from '../ui/announce.tsx';
import { Button } from '../ui/button.tsx';
import { ErrorState, Loading } from '../ui/states.tsx';
import { Brand } from './brand.tsx';
import { Frame } from './frame.tsx';
import { SignIn } from './sign-in.tsx';

export function App() {
  const current = useStore(session);
  return (
    <>
      {current.state === 'signed-in' ? (
        <Frame identity={current.identity} />
      ) : (
        <Entrance>
          {current.state === 'signed-out' ? <SignIn wasRevoked={current.wasRevoked} /> : <Connecting />}
        </Entrance>
      )}
      <Announcements />
    </>
  );
}

function Entrance({ children }: { children: ComponentChildren }) {
  return (
    <main class="entrance stack">
      <Brand />
      {children}
    </main>
  );
}

function Connecting() {
  const error = useStore(outage);
  const hasSignedIn = useStore(authorization) !== undefined;
  return (
    <>
      <h1 class="visually-hidden">Connecting</h1>
      {error === undefined ? (
        <Loading label="Connecting" />
      ) : (
        <ErrorState title="Waiting for this node. The console keeps trying." error={error} />
      )}
      {hasSignedIn && <Button onClick={signOut}>Sign out</Button>}
    </>
  );
}
