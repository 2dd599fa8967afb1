import type { JSX } from 'preact'
import { shownIndexes, type FoundLog } from '../lenses/parts/generic-log.ts'
import type { StateLook } from '../lenses/parts/generic.ts'
import { lastLookAt, lookAt } from '../recording/recording.ts'
import { Ring } from '../view/ring.tsx'
import type { PictureProps } from './picture.ts'

/** What the tables show about one cluster member. */
interface MemberView {
  readonly id: string
  readonly isDown: boolean
  /** The member's state, as text. For a member that is down, this is its last state. Undefined if it has never run. */
  readonly state: StateLook | undefined
}

/**
 * Draws the playground's generic picture, for a protocol that has no picture of its own, such as one that a user wrote.
 * It shows the members in a ring, a table of their logs if they have any, and a table of their other state fields.
 */
export function Picture(props: PictureProps): JSX.Element {
  const { record: recordedRun, at: time, width, isPhone } = props
  // A member's "look" is its visible state. `lookAt` has none while the member is down, and `lastLookAt` has the last.
  const members = recordedRun.members.map((id): MemberView => ({
    id,
    isDown: lookAt(recordedRun, id, time) === undefined,
    state: lastLookAt(recordedRun, id, time),
  }))
  const hasLogs = members.some(({ state }) => state?.log !== undefined)

  // On a phone, the tables go below the ring, which must leave this many pixels for them. Otherwise they go beside it.
  const tablesHeightOnPhone = 360
  const tablesWidth = isPhone === true ? width : (width * 2) / 3

  return (
    <div class="beside-ring state-picture">
      <Ring {...props} below={tablesHeightOnPhone} />
      <div class="state-tables">
        {hasLogs && <LogsTable members={members} width={tablesWidth} />}
        <FieldsTable members={members} />
      </div>
    </div>
  )
}

// Widths in the table of logs, in pixels.
const nameColumnWidth = 40
const entryWidthMin = 48
const entryWidthMax = 110
const letterWidth = 8

const logColumnsMin = 3

/** A table with one row for each member, and one column for each log index that fits into `width`. */
function LogsTable({
  members,
  width,
}: {
  readonly members: readonly MemberView[]
  readonly width: number
}): JSX.Element {
  const logs = members.flatMap(({ state }) => state?.log ?? [])
  const entries = logs.flatMap((log) => [...log.entries.values()])
  const hasTerms = entries.some(({ term }) => term !== undefined)
  const hasCommitIndex = logs.some(({ committed }) => committed !== undefined)

  // A cell should fit the longest text, and two more characters for the term and a space.
  const longestText = entries.reduce((longest, { text }) => Math.max(longest, text.length), 0)
  const entryWidth = Math.min(entryWidthMax, Math.max(entryWidthMin, (longestText + 2) * letterWidth))
  const columnCount = Math.max(logColumnsMin, Math.floor((width - nameColumnWidth) / entryWidth))
  // If the logs are too long, this picks the indexes near the end of each log and near the first conflict between them.
  const indexes = shownIndexes(logs, columnCount)

  const headings = indexes.map((index, column) => {
    const previousIndex = indexes[column - 1] ?? 0
    const followsGap = index > previousIndex + 1
    return followsGap ? `… ${index}` : index
  })

  return (
    <table class="own-logs">
      <caption>
        {hasTerms && 'The small number is the term.'}
        {hasCommitIndex && ' Filled entries are committed.'}
      </caption>
      <thead>
        <tr>
          <th scope="col">Log</th>
          {headings.map((heading) => (
            <th scope="col">{heading}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {members.map(({ id, isDown, state }) => (
          <tr data-down={isDown}>
            <th scope="row">{id}</th>
            {indexes.map((index) => (
              <EntryCell log={state?.log} index={index} />
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  )
}

/** The style sheet defines the colors `--hue-1` to `--hue-6`. */
const hueCount = 6

/** The cell for one log entry, colored by the entry's term. It is empty if the log has no entry at `index`. */
function EntryCell({ log, index }: { readonly log: FoundLog | undefined; readonly index: number }): JSX.Element {
  const entry = log?.entries.get(index)
  if (entry === undefined) return <td />

  const { term, text, detail } = entry
  // Terms 1 to 6 get the hues 1 to 6, term 7 gets hue 1 again, and so on. Term 0 gets hue 6, and no term gets hue 1.
  const hue = (((term ?? 1) + hueCount - 1) % hueCount) + 1
  const style = { '--hue': `var(--hue-${hue}, var(--soft))` }
  const commitIndex = log?.committed ?? 0
  return (
    <td data-committed={index <= commitIndex} style={style} title={detail}>
      <small>{term}</small> {text}
    </td>
  )
}

/** A table with one column for each member, and one row for each field of the members' states. */
function FieldsTable({ members }: { readonly members: readonly MemberView[] }): JSX.Element {
  const fieldNames = new Set(members.flatMap(({ state }) => fieldNamesToList(state)))

  return (
    <div class="own-fields" tabIndex={0} role="group" aria-label="State">
      <table>
        <thead>
          <tr>
            <th scope="col">State</th>
            {members.map(({ id, isDown }) => (
              <th scope="col">{isDown ? `${id} (down)` : id}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {[...fieldNames].map((name) => (
            <tr>
              <th scope="row">{name}</th>
              {members.map(({ state }) => {
                const text = String(state?.fields?.[name] ?? '')
                return (
                  <td title={text}>
                    <span>{text}</span>
                  </td>
                )
              })}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  )
}

/**
 * Returns the names of the fields that are not shown elsewhere in the picture. If a state has a log, the log has its
 * own table, and the ring shows the member's role, such as leader.
 */
function fieldNamesToList(state: StateLook | undefined): string[] {
  const names = Object.keys(state?.fields ?? {})
  if (state?.log === undefined) return names

  const logFieldName = state.log.field
  return names.filter((name) => name !== logFieldName && name !== 'role')
}
