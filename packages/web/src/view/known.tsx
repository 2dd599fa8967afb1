import type { JSX } from 'preact'
import type { PictureProps } from '../pictures/picture.ts'
import type { Look } from '../recording/lens.ts'
import { lastLookAt, lookAt, type Recorded } from '../recording/recording.ts'

/**
 * A table of what each member knows at the moment `at`, such as its log or its promises.
 *
 * Each member has a row, which comes from its look (its visible state). A member that is down keeps its last row. A
 * cell is either firm (final, like a committed entry) or open (it may still change). `record.lens.table` has the
 * protocol's own words for both, and the title. `part` returns the CSS class of a row that a lesson highlights.
 */
export function Known({ record, at, width, part }: PictureProps): JSX.Element {
  const { table } = record.lens
  const rows = record.members.map((id) => ({
    id,
    look: lastLookAt(record, id, at),
    isUp: lookAt(record, id, at) !== undefined,
  }))

  // A look's cells begin at its column `firstCell`.
  const rowEnds = rows.map(({ look }) => (look === undefined ? 0 : look.firstCell + look.cells.length))
  const isNarrowScreen = width < 800
  const columnsMax = isNarrowScreen ? 4 : 5
  const { first, headings } = visibleColumns(record, Math.max(0, ...rowEnds), columnsMax)

  return (
    <section class="known">
      <h2>{table.title}</h2>
      <table>
        <thead>
          <tr>
            <th scope="col">
              <span class="unseen">Member</span>
            </th>
            {headings.map((name) => (
              <th scope="col">{name}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(({ id, look, isUp }) => (
            <tr class={`${isUp ? '' : 'down'} ${part('row', id)}`}>
              <th scope="row">{id}</th>
              {headings.map((_, i) => (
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

interface Columns {
  /** The index of the first visible column, from 0. */
  readonly first: number
  readonly headings: readonly string[]
}

/** Named columns are all shown. Numbered ones, as in a log, keep growing, so only the last `countMax` are shown. */
function visibleColumns({ lens, members }: Recorded, usedCount: number, countMax: number): Columns {
  const { columns } = lens.table
  if (columns === 'members') return { first: 0, headings: members }
  if (columns !== undefined) return { first: 0, headings: columns }

  const first = Math.max(0, usedCount - countMax)
  return { first, headings: Array.from({ length: countMax }, (_, i) => String(first + i + 1)) }
}

interface KnownCellProps {
  readonly look: Look | undefined
  readonly column: number
  readonly record: Recorded
}

/** One cell. Its style shows whether it is firm, and a hidden text (class `unseen`) says the same to screen readers. */
function KnownCell({ look, column, record }: KnownCellProps): JSX.Element {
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
