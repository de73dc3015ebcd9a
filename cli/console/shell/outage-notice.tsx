/** Says that the serving node is down, and links to the consoles of the other members. */
import { useEffect, useRef } from 'preact/hooks';
import { type ApiError, sentenceOf } from '../api/api-error.ts';
import { requestJson } from '../api/client.ts';
import { useResource } from '../api/use-resource.ts';
import { consoleUrl } from '../console-url.ts';
import { useRoute } from '../route.ts';
import { outage, useDenial, useIdentity } from '../session/session.ts';
import { useStore } from '../store.ts';
import { announce } from '../ui/announce.tsx';
import { Notice } from '../ui/states.tsx';

const REFRESH_MS = 15_000;
const LINKS_MAX = 8;

interface Member {
  readonly name: string;
  readonly http?: string;
  readonly live: boolean;
}

/** Always rendered, because it must know the members before the node fails. */
export function OutageNotice() {
  const { node } = useIdentity();
  const error = useStore(outage);
  const maySeeCluster = useDenial('status') === undefined;
  const members = useResource((signal) => fetchMembers(maySeeCluster, signal), [maySeeCluster], REFRESH_MS);
  const isDown = error !== undefined;
  const wasDown = useRef(false);
  useEffect(() => {
    if (wasDown.current && !isDown) announce(`${node} is responding again.`);
    wasDown.current = isDown;
  }, [isDown, node]);
  if (error === undefined) return null;
  return (
    <div class="outage" role="alert">
      <Notice tone="bad">
        <p>
          <strong>{headlineOf(node, error)}</strong> What you see may be out of date. The console keeps
          trying.
        </p>
        <OtherConsoles members={(members.data ?? []).filter(({ name }) => name !== node)} />
      </Notice>
    </div>
  );
}

function headlineOf(node: string, error: ApiError): string {
  if (error.code === 'UNREACHABLE') return `${node}, which serves this page, is not responding.`;
  return `${node}, which serves this page, is unavailable. ${sentenceOf(error)}`;
}

function OtherConsoles({ members }: { members: readonly Member[] }) {
  // The links keep the current view.
  useRoute();
  const links = members
    .toSorted((a, b) => Number(b.live) - Number(a.live))
    .flatMap(({ name, http }) => {
      const url = consoleUrl(http, location);
      return url === undefined ? [] : [{ name, url }];
    });
  if (links.length === 0) return null;
  return (
    <p class="row">
      Switch to:
      {links.slice(0, LINKS_MAX).map(({ name, url }) => (
        <a key={name} class="button button-small" href={url + location.hash}>
          {name}
        </a>
      ))}
    </p>
  );
}

/** Every user may ask for the replicas of a key, which gives a few members at least. */
async function fetchMembers(maySeeCluster: boolean, signal: AbortSignal): Promise<readonly Member[]> {
  if (maySeeCluster) return (await requestJson<{ members: Member[] }>('v1/cluster', { signal })).members;
  return (await requestJson<{ owners: Member[] }>('v1/owners/console', { signal })).owners;
}
