import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { SuspectingLook } from '../../lenses/parts/suspicions.ts'
import type { Look } from '../../recording/lens.ts'
import { lookAt } from '../../recording/recording.ts'
import type { PictureProps } from '../picture.ts'

// The timeline of heartbeats in the playground's picture for failure detectors, up to the moment `at` of a recorded
// run. A look is a member's visible state, and `lookAt` is undefined while the member is down. `part(...names)` names
// an element, and returns a CSS class if a lesson highlights it.

/** The heartbeat timeline covers this many times the typical latency of a message. */
const latenciesShown = 30

export function suspects(look: Look | undefined, id: NodeId): boolean {
  return (look as SuspectingLook | undefined)?.suspected.includes(id) === true
}

/** A timeline of all that the first member knows about the others: when their messages arrived. */
export function Heard({ record, at, part }: PictureProps): JSX.Element {
  const [observer = '', ...others] = record.members

  // The timeline covers the last `span` milliseconds, with the present at its right edge. These two functions give a
  // time's distance from each edge.
  const span = latenciesShown * record.typicalLatency
  const left = (time: number): string => `${100 * Math.max(0, 1 - (at - time) / span)}%`
  const right = (time: number): string => `${100 * Math.max(0, (at - time) / span)}%`

  const arrivals = record.messages.flatMap(({ from, to, arrives = Infinity }) => {
    const isOnTimeline = to === observer && arrives <= at && arrives > at - span
    // A message that arrived while the observer was down was not heard.
    const wasHeard = isOnTimeline && lookAt(record, observer, arrives) !== undefined
    return wasHeard ? [{ from, arrives }] : []
  })

  // Each of the observer's recorded states lasts until the next one.
  const states = record.samples(observer)
  const periods = states
    .map(({ at: start, look }, i) => ({ start, end: states[i + 1]?.at ?? at, look }))
    .filter(({ start, end }) => start <= at && end > at - span)

  const timeouts = (lookAt(record, observer, at) as SuspectingLook | undefined)?.timeouts

  return (
    <>
      <p class="heard-title">
        <b>Heartbeats at {observer}</b>
        <span>last {Math.round(span)} ms, now at the right</span>
      </p>
      {others.map((id) => (
        <div class={`heard ${part('heard', id)}`}>
          <span class="board-label">
            from {id}
            {timeouts?.[id] !== undefined && <small>timeout {Math.round(timeouts[id])}</small>}
          </span>
          <span class="board-cell">
            {periods.map(
              ({ start, end, look }) =>
                suspects(look, id) && <i class="suspicion" style={{ left: left(start), right: right(end) }} />,
            )}
            {arrivals.map(({ from, arrives }) => from === id && <i class="arrival" style={{ left: left(arrives) }} />)}
          </span>
        </div>
      ))}
      <p class="key" translate>
        <span>
          <i class="arrival" /> heartbeat arrives
        </span>
        <span>
          <i class="suspicion" /> suspected
        </span>
      </p>
    </>
  )
}
