import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { Tally } from '../../recording/lens.ts'
import { hueOf } from '../hues.ts'
import { xy } from './geometry.ts'
import type { Box } from './space.ts'

// Draws a card: a small note beside a member on the ring, with a client's request or the votes that the member has
// counted (its tally). cards.tsx decides what the cards say and where they go.

export interface Card {
  /** The member beside which the card stands. */
  readonly owner: NodeId
  readonly box: Box
  readonly classes: string
  /** The decided value that the card reports, which gives it its color. */
  readonly value?: string | undefined
  /** The graphic at the top of the card. The two lines of text follow below it. */
  readonly head: JSX.Element
  readonly lines: readonly [string, string]
}

/** The symbol for a client, around the origin. */
export function Figure({ transform }: { readonly transform: string }): JSX.Element {
  return <path class="client-figure" transform={transform} d="M-6 6a6 6 0 0 1 12 0zM0-1a3.2 3.2 0 1 1 .1 0z" />
}

export function ClientHead({ size }: { readonly size: number }): JSX.Element {
  return (
    <>
      <Figure transform={`translate(${-1.6 * size} 0)`} />
      <text x={0.6 * size} y="0.35em">
        client
      </text>
    </>
  )
}

/** A small circle for each vote that is needed. Those that have been counted show the voter's name. */
export function Pips({ tally: { from, needed }, size }: { readonly tally: Tally; readonly size: number }): JSX.Element {
  const count = Math.max(needed, from.length)
  return (
    <>
      {Array.from({ length: count }, (_, i) => (
        <g
          class={i < from.length ? 'pip is-counted' : 'pip'}
          transform={`translate(${(i - (count - 1) / 2) * size} 0)`}
        >
          <circle r={size / 2 - 1} />
          <text y="0.33em">{from[i]}</text>
        </g>
      ))}
    </>
  )
}

/** Draws a card that has been placed. */
export function CardMark({ card: { box, classes, value, head, lines } }: { readonly card: Card }): JSX.Element {
  // The card is a little smaller than its box, which leaves a gap between neighboring cards.
  const width = box.width - 4
  const height = box.height - 4

  return (
    <g
      class={`ring-card ${classes}`}
      style={value === undefined ? {} : { '--hue': hueOf(value) }}
      transform={`translate(${xy(box)})`}
    >
      <rect x={-width / 2} y={-height / 2} width={width} height={height} rx="7" />
      <g transform={`translate(0 ${-0.29 * height})`}>{head}</g>
      <text y="0.45em">{lines[0]}</text>
      <text class="outcome" y="1.6em">
        {lines[1]}
      </text>
    </g>
  )
}
