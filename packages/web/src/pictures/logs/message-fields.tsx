import type { JSX } from 'preact'
import { inFlight } from '../../recording/recording.ts'
import { matches, type PictureProps } from '../picture.ts'

/** The arguments of the first Raft request that the lesson's step highlights. It can also highlight `field NAME`. */
export function MessageFields({ record, at, scene, part }: PictureProps): JSX.Element | null {
  const message = inFlight(record, at).find(
    ({ from, to, isResponse }) =>
      isResponse !== true &&
      scene?.focus?.some((focus) => matches(focus, ['message', `from-${from}`, `to-${to}`])) === true,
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
