import { grouped } from 'synod/internal/simulator'
import type { JSX } from 'preact'
import type { TimedEvent } from '../recording/faults.ts'
import type { Recorded } from '../recording/recording.ts'
import { firstAfter, timeOf } from '../recording/sorted.ts'
import { Words } from './words.tsx'

const eventsShown = 8

/**
 * The event that the headline shows: the latest key event, such as an election or a crash. On a model checker path,
 * whose time unit is `step`, any event counts.
 */
export function headlineAt({ story, unit }: Recorded, at: number): TimedEvent | undefined {
  return story.findLast((event) => (event.isKeyEvent === true || unit === 'step') && event.at <= at)
}

/** The list "What happened": the latest sentences about a run (its story), newest first. Each links to its moment. */
export function Story({
  record,
  at,
  goTo,
}: {
  readonly record: Recorded
  readonly at: number
  readonly goTo: (time: number) => void
}): JSX.Element {
  const end = firstAfter(record.story, at, timeOf)
  const recent = record.story.slice(Math.max(0, end - eventsShown), end).toReversed()
  const headline = headlineAt(record, at)

  return (
    <section class="story">
      <h2>What happened</h2>
      <ol>
        {recent.map((event) => (
          <li key={`${event.at} ${record.story.indexOf(event)}`} class={event.isKeyEvent === true ? 'turn' : ''}>
            <button type="button" aria-current={event === headline || undefined} onClick={() => goTo(event.at)}>
              <time>{grouped(event.at)}</time>
              <span>
                <Words of={event.phrase} />
              </span>
            </button>
          </li>
        ))}
      </ol>
    </section>
  )
}
