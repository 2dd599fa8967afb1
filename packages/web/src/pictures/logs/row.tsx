import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { LogLook } from '../../lenses/parts/log-look.ts'
import { storeText } from '../../lenses/parts/state-machine.ts'
import { isMembershipText, shortText } from '../../lenses/parts/store-text.ts'
import type { Cell } from '../../recording/lens.ts'
import { lookAt, type Recorded } from '../../recording/recording.ts'
import { statusText } from '../../view/status-text.ts'
import type { PictureProps } from '../picture.ts'
import { shows } from './features.tsx'

// Draws one row in the playground's table of logs, from the member's visible state (its look) at the moment `at`. A
// look's `cells` are the last entries of the log, and `firstCell` is the number of entries before them. `lookAt`
// is undefined for a member that is down. `shows` tells whether the lesson has introduced a feature of the picture yet.

/** The style sheet has this many colors, which the terms use in turn. */
const termColorCount = 8

interface LogProps extends PictureProps {
  readonly id: NodeId
  readonly look: LogLook | undefined
  /** The log indexes that the table shows, one for each column. */
  readonly indexes: readonly number[]
  /** The leader's nextIndex for this member, if it is shown. */
  readonly next: number | undefined
}

/**
 * One member's row: its name, its snapshot, its entries and, if the lesson shows it, its state machine.
 *
 * A step of a lesson can highlight an element by its names, such as `commit a`. `part(...names)` gives an element its
 * names, and returns a CSS class if the current step highlights it.
 */
export function Log(props: LogProps): JSX.Element {
  const { record, at, part, id, look, indexes, next } = props
  const role = lookAt(record, id, at)?.role ?? 'down'
  const { compacted = 0, commitIndex } = look ?? {}

  // A snapshot has replaced the entries up to `compacted`. One box spans their columns.
  const inSnapshot = indexes.filter((index) => index <= compacted)

  // The signs for the commit index and for nextIndex, if they belong in this column.
  const marks = (index: number): JSX.Element => (
    <>
      {index === commitIndex && shows(props, 'commit') && <i class={`commit ${part('commit', id)}`} />}
      {index === next && <i class={`next ${part('next', id)}`} />}
    </>
  )

  return (
    <div class={`log ${role} ${part('log', id)}`}>
      <span class="owner">
        <b>{id}</b>
        {(shows(props, 'detail') || role === 'down') && (
          <small class={part('detail', id)}>
            {look === undefined || role === 'down' ? statusText(record, id, at) : detailOf(record, look)}
          </small>
        )}
      </span>
      {inSnapshot.length > 0 && (
        <span class="slot" style={{ gridColumn: `span ${inSnapshot.length}` }}>
          <span class={`log-entry snapshot ${part('snapshot', id)}`}>
            <small>{inSnapshot.length > 2 ? `snapshot up to ${compacted}` : 'snapshot'}</small>
          </span>
          {marks(compacted)}
        </span>
      )}
      {indexes.slice(inSnapshot.length).map((index) => {
        const cell = look?.cells[index - 1 - look.firstCell]
        return (
          <span class="slot">
            {cell !== undefined && <LogEntry {...props} index={index} cell={cell} />}
            {marks(index)}
          </span>
        )
      })}
      {shows(props, 'machine') && (
        <span class={`machine ${part('machine', id)}`}>
          {role !== 'down' && look?.machine && storeText(look.machine)}
        </span>
      )}
    </div>
  )
}

/** One entry of a member's log. */
function LogEntry(props: LogProps & { readonly index: number; readonly cell: Cell }): JSX.Element {
  const { record, part, id, index, cell } = props
  const { text, note: term, isFirm: isCommitted } = cell
  // The protocol's own words for the two states. They are for screen readers: the class `unseen` hides them from view.
  const { firm: committedWord, open: uncommittedWord } = record.lens.table

  const colorClasses = `term-${Number(term) % termColorCount}${isCommitted ? ' firm-entry' : ''}`
  return (
    <span class={`log-entry ${colorClasses} ${part(`entry-${index}`, id, `term-${term}`)}`} title={text}>
      {shows(props, 'term') && <b>{term}</b>}
      <Content text={text} />
      <span class="unseen">{isCommitted ? committedWord : uncommittedWord}</span>
    </span>
  )
}

/** An entry's text in a full and a short form. The style sheet shows the one that fits the cell. */
function Content({ text }: { readonly text: string }): JSX.Element {
  // A membership entry's label is long, so it is broken into two lines.
  const isTall = isMembershipText(text)
  return (
    <>
      <small class={isTall ? 'full tall' : 'full'}>{isTall ? text.replace(' ', '\n') : text}</small>
      <small class="short">{shortText(text)}</small>
    </>
  )
}

/**
 * The line below a member's name. If the run has admin operations (`errands`), the line shows whom this member takes
 * for the voters (`electorate`).
 */
function detailOf({ plan }: Recorded, look: LogLook): string {
  const changesMembership = plan !== undefined && plan.errands.length > 0
  return changesMembership ? (look.electorate ?? look.detail) : look.detail
}
