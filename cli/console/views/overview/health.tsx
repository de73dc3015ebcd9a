/** The verdict, with the conditions and the pending changes that explain it. */
import { Fragment } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { conditionDetail } from '../../../../src/base/condition.ts';
import type { Overview, OverviewMoves } from '../../../../src/base/overview.ts';
import { escapeText } from '../../format.ts';
import { useOverview } from '../../live/use-overview.ts';
import { hrefOf } from '../../route.ts';
import { announce } from '../../ui/announce.tsx';
import { Button } from '../../ui/button.tsx';
import { Icon } from '../../ui/icon.tsx';
import { adviceLinks, toleranceSentence, VERDICT_TITLES } from './summary.ts';

const TONES = { healthy: 'ok', warning: 'warn', degraded: 'warn', unavailable: 'bad' } as const;
const SEVERITY_TONES = { critical: 'bad', warning: 'warn', notice: 'info' } as const;
const WARNINGS_SHOWN = 5;

export function Health({ overview }: { overview: Overview }) {
  const { verdict, conditions, moves, atMs } = overview;
  const isStale = useOverview().state !== 'live';
  // A crash loop, for one, lets the health check pass between the crashes.
  const isCritical = verdict.level === 'warning' && conditions[0]?.severity === 'critical';
  const title = isCritical ? 'Needs attention' : VERDICT_TITLES[verdict.level];
  const announced = useRef(title);
  useEffect(() => {
    if (announced.current !== title) announce(`${title}: ${verdict.text}`);
    announced.current = title;
  }, [title]);
  // An old verdict must not look like a current one.
  const tone = isStale ? 'neutral' : isCritical ? 'bad' : TONES[verdict.level];
  return (
    <section class={`health tone-${tone}`} aria-label="Health">
      <div class="health-head">
        <Icon name={tone} />
        <div>
          <h2>{isStale ? 'Unknown' : title}</h2>
          <p class="health-text">
            {isStale && `No update since ${new Date(atMs).toLocaleTimeString()}. Last known: `}
            {escapeText(verdict.text)}
          </p>
        </div>
        {!isStale && <p class="health-tolerance">{toleranceSentence(overview)}</p>}
      </div>
      {(conditions.length > 0 || moves.wishes.length > 0) && (
        <Details conditions={conditions} moves={moves} />
      )}
    </section>
  );
}

function Details({ conditions, moves }: { conditions: Overview['conditions']; moves: OverviewMoves }) {
  const [isExpanded, setExpanded] = useState(false);
  return (
    <ul class="health-details" aria-label="Warnings and changes">
      {moves.wishes.length > 0 && !conditions.some(({ name }) => name === 'rebalance-paused') && (
        <li class="tone-info">
          <Icon name="info" />
          <span>
            Rebalancing: {escapeText(moves.wishes.join('; '))}. <a href={hrefOf('ring')}>See the progress</a>
          </span>
        </li>
      )}
      {(isExpanded ? conditions : conditions.slice(0, WARNINGS_SHOWN)).map((condition) => (
        <li key={condition.text} class={`tone-${SEVERITY_TONES[condition.severity]}`}>
          <Icon name={SEVERITY_TONES[condition.severity]} />
          <span>
            {escapeText(condition.text)} <span class="muted">({escapeText(conditionDetail(condition))})</span>
            {adviceLinks(condition).map(({ view, label }) => (
              <Fragment key={label}>
                {' '}
                <a href={hrefOf(view)}>{label}</a>
              </Fragment>
            ))}
          </span>
        </li>
      ))}
      {conditions.length > WARNINGS_SHOWN && (
        <li key="">
          <Button isSmall aria-expanded={isExpanded} onClick={() => setExpanded(!isExpanded)}>
            {isExpanded ? 'Show fewer' : `Show all ${conditions.length} warnings`}
          </Button>
        </li>
      )}
    </ul>
  );
}
