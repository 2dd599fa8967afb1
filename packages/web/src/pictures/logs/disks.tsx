import type { JSX } from 'preact'
import type { LogLook } from '../../lenses/parts/log-look.ts'
import type { Fields } from '../../recording/message.ts'
import { lastLookAt, lookAt } from '../../recording/recording.ts'
import type { PictureProps } from '../picture.ts'

/**
 * Draws each Raft member's volatile and persistent state, at the moment `at` of the recorded run. `part` names a box,
 * such as `memory a` or `disk a`, and returns the CSS class that highlights it if the current lesson asks for that.
 */
export function Disks({ record, at, part }: PictureProps): JSX.Element {
  return (
    <div class="disks">
      <span />
      <small>Memory: lost in a crash</small>
      <small>Disk: survives a crash</small>
      {record.members.map((id) => {
        // A look is a member's visible state, in which `words` is the caption for its role. For a member that is down,
        // `lookAt` returns undefined, while `lastLookAt` returns its look from before the crash.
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
