import type { JSX } from 'preact'
import { inFlight } from '../../recording/recording.ts'
import { matches, type PictureProps } from '../picture.ts'

/**
 * A panel with the arguments of the Raft request that the current step of a lesson (`scene`) highlights. It draws
 * nothing if no such request is in flight at the moment `at` of the recorded run. The step can also highlight one
 * argument, as `field NAME`. `part('field', name)` then returns the CSS class of the highlight.
 */
export function MessageFields({ record, at, scene, part }: PictureProps): JSX.Element | null {
  // A step lists what it highlights in `focus`. It selects a message with an entry such as `message from-a to-b`.
  const isHighlighted = (from: string, to: string): boolean =>
    scene?.focus?.some((focus) => matches(focus, ['message', `from-${from}`, `to-${to}`])) === true

  const message = inFlight(record, at).find(
    ({ from, to, isResponse }) => isResponse !== true && isHighlighted(from, to),
  )
  if (message?.fields === undefined) return null

  // The heading is the name of the RPC, which is the first word of the message's label. A heartbeat has no label.
  const { from, to, kind, text, fields } = message
  return (
    <p class="message-fields">
      <b>
        {kind === 'beat' ? 'AppendEntries (heartbeat)' : text.split(/\W/)[0]} from {from} to {to}
      </b>
      {Object.entries(fields).map(([name, value]) => (
        <span class={part('field', name)}>
          {name}: <b>{value === '' ? 'none' : String(value)}</b>
        </span>
      ))}
    </p>
  )
}
