// The story of a recorded run is the list of its notable events in order of time, each with a sentence (`phrase`).

import { grouped } from 'synod/internal/simulator'
import type { JSX } from 'preact'
import type { TimedEvent } from '../recording/story.ts'
import type { Recorded } from '../recording/recording.ts'
import { firstAfter, timeOf } from '../recording/sorted.ts'
import { Words } from './words.tsx'

const eventsShown = 8

/**
 * The event that the page's headline shows at the moment `at`: the latest key event, such as an election or a crash. If
 * the run is a path that the model checker has found, its time is counted in steps, and any event qualifies.
 */
export function headlineAt({ story, unit }: Recorded, at: number): TimedEvent | undefined {
  const isModelCheckerPath = unit === 'step'
  return story.findLast((event) => (event.isKeyEvent === true || isModelCheckerPath) && event.at <= at)
}

interface StoryProps {
  readonly record: Recorded
  /** The moment that is shown. */
  readonly at: number
  readonly goTo: (time: number) => void
}

/** The list "What happened": the latest events, newest first. A click on an event goes to its moment. */
export function Story({ record, at, goTo }: StoryProps): JSX.Element {
  const pastCount = firstAfter(record.story, at, timeOf)
  const recent = record.story.slice(Math.max(0, pastCount - eventsShown), pastCount).toReversed()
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
