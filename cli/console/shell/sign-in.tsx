/** The sign-in form. */
import { useEffect, useRef, useState } from 'preact/hooks';
import { hasCode } from '../api/api-error.ts';
import { signIn } from '../session/session.ts';
import { announce } from '../ui/announce.tsx';
import { Button } from '../ui/button.tsx';
import { TextField } from '../ui/field.tsx';
import { ErrorNotice, Notice } from '../ui/states.tsx';

const REFUSED = 'The user name or the password is wrong, or the user is disabled.';

function explained(failure: unknown): unknown {
  if (hasCode(failure, 'AUTH_REQUIRED')) return 'Enter a password.';
  return hasCode(failure, 'AUTH_FAILED') ? REFUSED : failure;
}

export function SignIn({ wasRevoked }: { wasRevoked: boolean }) {
  const [user, setUser] = useState('');
  const [password, setPassword] = useState('');
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<unknown>();
  const form = useRef<HTMLFormElement>(null);
  useEffect(() => {
    document.title = 'Sign in · Quoral';
    if (!form.current?.contains(document.activeElement)) form.current?.querySelector('input')?.focus();
  }, []);
  const onSubmit = async (event: Event): Promise<void> => {
    event.preventDefault();
    setBusy(true);
    setError(undefined);
    try {
      await signIn(user.trim(), password);
      announce('Signed in.');
    } catch (failure) {
      setError(explained(failure));
    }
    setBusy(false);
  };
  return (
    <form ref={form} class="sign-in stack" onSubmit={onSubmit}>
      <div>
        <h1>Sign in</h1>
        <p class="muted">to the node at {location.host}</p>
      </div>
      {wasRevoked && error === undefined && (
        <div role="alert">
          <Notice tone="warn">Your login is no longer valid. Its password or its user has changed.</Notice>
        </div>
      )}
      {!isSecureContext && (
        <Notice tone="warn">
          This connection has no TLS, so others on the network can read the password.
        </Notice>
      )}
      <TextField
        label="User"
        hint="Leave it empty for the default user."
        name="username"
        autocomplete="username"
        value={user}
        onValue={setUser}
      />
      <TextField
        label="Password"
        type="password"
        name="password"
        autocomplete="current-password"
        value={password}
        onValue={setPassword}
      />
      {error !== undefined && <ErrorNotice error={error} />}
      <Button type="submit" variant="primary" isBusy={isBusy}>
        Sign in
      </Button>
      <p class="muted small">You stay signed in until you close this tab.</p>
    </form>
  );
}
