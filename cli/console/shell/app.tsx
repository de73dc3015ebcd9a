/** The root component: the console for a signed-in user, and otherwise what leads there. */
import './shell.css';
import type { ComponentChildren } from 'preact';
import { authorization } from '../api/client.js';
import { outage, session, signOut } from '../session/session.js';
import { useStore } from '../store.js';
import { Announcements } from '../ui/announce.js';
import { Button } from '../ui/button.js';
import { ErrorState, Loading } from '../ui/states.js';
import { Brand } from './brand.js';
import { Frame } from './frame.js';
import { SignIn } from './sign-in.js';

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
