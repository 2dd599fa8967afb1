import type { JSX } from 'preact'
import { reportedFaultModel } from 'synod/internal/assembly/names'
import type { Cluster, Moment } from './cluster.ts'
import { timeAgo } from './format.ts'

/** The time axis covers the member's history, but at least 20 seconds and at most an hour. */
const spanMinMs = 20_000
const spanMaxMs = 3_600_000

type State = 'leader' | 'follower' | 'leaderless' | 'unhealthy' | 'unreachable' | 'absent'

/**
 * A member's state in one moment of the cluster's history. It is used as a CSS class. The history is recorded by the
 * member that serves the console, oldest moment first. A moment lasts from `ago` milliseconds ago until the next one.
 */
export function stateIn(moment: Moment, name: string): State {
  if (!moment.members.includes(name)) return 'absent'
  if (moment.silent.includes(name)) return 'unreachable'
  if (Object.hasOwn(moment.unhealthy, name)) return 'unhealthy'
  if (moment.leader === undefined) return 'leaderless'
  return moment.leader === name ? 'leader' : 'follower'
}

/**
 * A colored bar for each member, which shows its state during the last hour. Each moment of the history is drawn as a
 * line from its own age to that of the next moment, or to the present.
 */
export function Timeline({ cluster: { history, members, engine } }: { readonly cluster: Cluster }): JSX.Element {
  // The engine's own words for the roles, such as "primary" and "backup" in PBFT.
  const { terms } = reportedFaultModel(engine)
  const span = Math.min(spanMaxMs, Math.max(spanMinMs, history[0]?.ago ?? 0))
  // Converts an age in milliseconds to a horizontal position, with the present at the right edge.
  const xOf = (ago: number): string => `${100 * (1 - Math.min(1, ago / span))}%`
  return (
    <div class="timeline">
      {members.map(({ name }) => (
        <>
          <b>{name}</b>
          <svg height="22" aria-hidden="true">
            {history.map((moment, i) => (
              <line
                class={stateIn(moment, name)}
                x1={xOf(moment.ago)}
                x2={xOf(history[i + 1]?.ago ?? 0)}
                y1="11"
                y2="11"
              />
            ))}
          </svg>
        </>
      ))}
      <p class="axis">
        <span>{timeAgo(span)}</span>
        <span>now</span>
      </p>
      <p class="states">
        <span class="leader">{terms.leader}</span>
        <span class="follower">{terms.follower}</span>
        <span class="leaderless">no {terms.leader}</span>
        <span class="unhealthy">unhealthy</span>
        <span class="unreachable">unreachable</span>
      </p>
    </div>
  )
}
