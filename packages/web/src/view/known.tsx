import type { JSX } from 'preact'
import type { PictureProps } from '../pictures/picture.ts'
import type { Look } from '../recording/lens.ts'
import { lastLookAt, lookAt, type Recorded } from '../recording/recording.ts'

/**
 * A table of what each member knows, such as its log or its promises. The protocol's lens supplies the labels, and each
 * member's look (its visible state). A look's `cells` are its row, from the column `firstCell` on. A firm cell is
 * final, and an open one is not. A member that is down keeps its last row. A lesson can highlight the part `row ID`.
 */
export function Known({ record, at, width, part }: PictureProps): JSX.Element {
  const columnsMax = width < 800 ? 4 : 5
  const { table } = record.lens
  const looks = record.members.map((id) => ({
    id,
    look: lastLookAt(record, id, at),
    isUp: lookAt(record, id, at) !== undefined,
  }))

  // Numbered columns, as in a log, show only the latest few.
  const last = Math.max(0, ...looks.map(({ look }) => (look === undefined ? 0 : look.firstCell + look.cells.length)))
  const first = table.columns === undefined ? Math.max(0, last - columnsMax) : 0
  const named = table.columns === 'members' ? record.members : table.columns
  const columns = named ?? Array.from({ length: columnsMax }, (_, i) => String(first + i + 1))

  return (
    <section class="known">
      <h2>{table.title}</h2>
      <table>
        <thead>
          <tr>
            <th scope="col">
              <span class="unseen">Member</span>
            </th>
            {columns.map((name) => (
              <th scope="col">{name}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {looks.map(({ id, look, isUp }) => (
            <tr class={`${isUp ? '' : 'down'} ${part('row', id)}`}>
              <th scope="row">{id}</th>
              {columns.map((_, i) => (
                <KnownCell look={look} column={first + i} record={record} />
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      <p class="legend">
        <i class="firm" /> {table.firm}
        {table.open !== '' && (
          <>
            <i class="open" /> {table.open}
          </>
        )}
        {table.note !== '' && <span>{table.note}</span>}
      </p>
    </section>
  )
}

function KnownCell({
  look,
  column,
  record,
}: {
  readonly look: Look | undefined
  readonly column: number
  readonly record: Recorded
}): JSX.Element {
  const cell = look?.cells[column - look.firstCell]
  if (cell === undefined) return <td />

  const { firm, open } = record.lens.table
  return (
    <td class={cell.isFirm ? 'firm' : 'open'} title={cell.text}>
      {cell.text}
      {cell.note !== '' && <small>{cell.note}</small>}
      <span class="unseen">, {cell.isFirm ? firm : open}</span>
    </td>
  )
}
