import type { NodeId } from 'synod/internal/core'
import type { ComponentChildren, JSX } from 'preact'
import { isYetToStart, lookAt } from '../../recording/recording.ts'
import { hueOf } from '../../view/hues.ts'
import { Ring } from '../../view/ring.tsx'
import type { CardsProps } from '../../view/ring/cards.tsx'
import type { PictureProps } from '../picture.ts'
import './board.css'

interface BoardProps extends CardsProps {
  /** The height in pixels that the table needs on a phone. The ring gets the rest. */
  readonly phoneHeight: number
  readonly children: ComponentChildren
}

/**
 * The layout of the playground's pictures for Paxos and for failure detectors: the ring of members, beside a table with
 * one column for each member. The children are the table's rows. `at` is the moment of the recorded run that is drawn.
 */
export function Board({ children, phoneHeight, ...props }: BoardProps): JSX.Element {
  const { record, at } = props
  // `lookAt` returns no state for a member that is down. It also returns none while a member is starting for the first
  // time, which must not look like a crash.
  const isDown = (id: NodeId): boolean => lookAt(record, id, at) === undefined && !isYetToStart(record, id, at)

  return (
    <div class="beside-ring">
      <Ring {...props} below={phoneHeight} />
      <div class="board" style={{ '--columns': record.members.length }}>
        <div class="board-row board-head">
          <span />
          {record.members.map((id) => (
            <b class={isDown(id) ? 'is-down' : ''}>{id}</b>
          ))}
        </div>
        {children}
      </div>
    </div>
  )
}

interface RowProps extends Pick<PictureProps, 'record' | 'part'> {
  readonly label: ComponentChildren
  /** A lesson can highlight the row as `row NAME`, and its cells as `cell NAME ID`. */
  readonly name: string
  /** Draws the cell in a member's column. */
  readonly cell: (id: NodeId) => ComponentChildren
}

/** One row of the table. `part` returns the CSS class that highlights an element, if the lesson asks for that. */
export function Row({ record, part, label, name, cell }: RowProps): JSX.Element {
  return (
    <div class={`board-row ${part('row', name)}`}>
      <span class="board-label">{label}</span>
      {record.members.map((id) => (
        <span class={`board-cell ${part('cell', name, id)}`}>{cell(id)}</span>
      ))}
    </div>
  )
}

interface ValueProps {
  /** An empty value draws nothing. */
  readonly value: string | undefined
  readonly note?: string | undefined
  readonly isFinal?: boolean
}

/** A proposed value in its own color, filled if it is final. */
export function Value({ value = '', note = '', isFinal = false }: ValueProps): JSX.Element | null {
  if (value === '') return null
  return (
    <span class={isFinal ? 'chip filled' : 'chip'} style={{ '--hue': hueOf(value) }}>
      <b>{value}</b>
      {note !== '' && <small>{note}</small>}
    </span>
  )
}
