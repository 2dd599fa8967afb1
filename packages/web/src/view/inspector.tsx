import type { JSX } from 'preact'
import type { Look } from '../recording/lens.ts'
import type { Fields } from '../recording/message.ts'
import { lastLookAt, type Recorded } from '../recording/recording.ts'
import { actions } from '../session/actions.ts'
import { memberEdit } from '../session/moves.ts'
import type { FreePlayProps } from './change.ts'
import { EditButton } from './edit-button.tsx'
import { statusText } from './status-text.ts'
import { Words } from './words.tsx'

// The panels of free play that show a member's state, with the buttons that act on that member.
//
// All panels get the same three props. `player` holds the recorded run (`record`) and the moment that is shown (`at`).
// `session` holds the selected member. `change` runs an action and redraws the page.

/** The buttons that select a member, and the moves that the student can make on that member, such as crashing it. */
export function MemberActions(props: FreePlayProps): JSX.Element {
  const { session, player, change } = props
  const { record } = player
  const id = session.selected
  // No moves are offered while a challenge's solution is being shown.
  const allowsMoves = isEditable(record) && session.origin.solution === undefined

  return (
    <section class="inspector actions">
      <div class="buttons members" role="group" aria-label="Member to inspect" translate={false}>
        {record.members.map((member) => (
          <button
            type="button"
            class="button"
            aria-pressed={member === id}
            onClick={() => change(() => void (session.selected = member))}
          >
            {member}
          </button>
        ))}
      </div>
      {allowsMoves && (
        <div class="buttons">
          {actions.map((action) => {
            // The edit is undefined if the action is not available for this member.
            const edit = memberEdit(player, action, id)
            return (
              edit && <EditButton {...props} key={action.name} edit={edit} label={edit.label} shortcut={action.key} />
            )
          })}
          <button
            type="button"
            class="button"
            aria-disabled={session.moves === 0}
            onClick={() => change(() => session.undo())}
          >
            Undo
          </button>
        </div>
      )}
    </section>
  )
}

/** A move changes the run's plan, which is then simulated again. Some runs, such as a model checker's, have no plan. */
export function isEditable(record: Recorded): boolean {
  return record.plan !== undefined
}

/** The selected member's state. If the member is down, this is its last state before it went down. */
export function MemberInspector({ session: { selected: id }, player: { record, at } }: FreePlayProps): JSX.Element {
  // A look is a member's visible state.
  const look = lastLookAt(record, id, at)
  const status = statusText(record, id, at)

  return (
    <section class="inspector">
      <h2>
        Member <var translate={false}>{id}</var>
        {status !== '' && <Words of={[`: ${status}`]} />}
      </h2>
      {look !== undefined && <FieldList fields={look.fields ?? fieldsFromCells(record, look)} />}
    </section>
  )
}

/**
 * Some protocols give a look no named fields, but only a row of table cells, such as the entries of a log. This turns
 * each cell that is not empty into a field, which is named after the cell's column.
 */
function fieldsFromCells(record: Recorded, { cells, firstCell }: Look): Fields {
  const { columns } = record.lens.table
  const columnNames = columns === 'members' ? record.members : columns

  const entries = cells.flatMap((cell, i) => {
    if (cell === undefined) return []

    // Columns without names are numbered from 1. `firstCell` is the number of columns before the first cell.
    const name = columnNames?.[i] ?? firstCell + i + 1
    return [[name, cell.text] as const]
  })
  return Object.fromEntries(entries)
}

export function FieldList({ fields }: { readonly fields: Fields }): JSX.Element {
  return (
    <dl class="fields" translate={false}>
      {Object.entries(fields).map(([name, value]) => (
        <div>
          <dt>{name}</dt>
          <dd>{value === '' ? 'none' : String(value)}</dd>
        </div>
      ))}
    </dl>
  )
}
