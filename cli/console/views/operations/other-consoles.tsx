/** Links to the Operations view of the other members that are up. */
import type { Overview } from '../../../../src/base/overview.ts';
import { consoleUrl } from '../../console-url.ts';
import { hrefOf } from '../../route.ts';

/** @param lead the start of the sentence. Nothing is shown if no other member has a console. */
export function OtherConsoles({ overview: { node, members }, lead }: { overview: Overview; lead: string }) {
  const links = members.flatMap(({ name, http, state }) => {
    const url = name === node || state === 'down' ? undefined : consoleUrl(http, location);
    return url === undefined ? [] : [{ name, url }];
  });
  if (links.length === 0) return null;
  return (
    <>
      {lead}:
      <span class="other-consoles">
        {links.map(({ name, url }) => (
          <a key={name} href={url + hrefOf('operations')}>
            {name}
          </a>
        ))}
      </span>
    </>
  );
}
