import type { JSX } from 'preact'
import type { LogLook } from '../../lenses/parts/log-look.ts'
import type { Fields } from '../../recording/message.ts'
import { lastLookAt, lookAt } from '../../recording/recording.ts'
import type { PictureProps } from '../picture.ts'

/** Each Raft member's volatile and persistent state. A lesson can highlight `memory ID` and `disk ID`. */
export function Disks({ record, at, part }: PictureProps): JSX.Element {
  return (
    <div class="disks">
      <span />
      <small>Memory: lost in a crash</small>
      <small>Disk: survives a crash</small>
      {record.members.map((id) => {
        // `lastLookAt` gives a member's last visible state, even if it is down. `lookAt` is undefined then.
        const look = lastLookAt(record, id, at) as LogLook | undefined
        const isUp = look !== undefined && lookAt(record, id, at) !== undefined
        return (
          <>
            <b>{id}</b>
            <div class={`in-memory${isUp ? '' : ' erased'} ${part('memory', id)}`}>
              {isUp ? <Lines fields={{ role: look.words, commitIndex: look.commitIndex }} /> : 'erased'}
            </div>
            <div class={`on-disk ${part('disk', id)}`}>
              <Lines fields={look?.disk ?? {}} />
            </div>
          </>
        )
      })}
    </div>
  )
}

function Lines({ fields }: { readonly fields: Fields }): JSX.Element {
  return (
    <>
      {Object.entries(fields).map(([name, value]) => (
        <span>
          {name}: <b>{value === '' ? 'none' : value}</b>
        </span>
      ))}
    </>
  )
}
