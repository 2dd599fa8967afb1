import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import { Arrow, fitted, hasArrived } from '../lanes/lanes.tsx'
import type { Progress } from './bands.ts'
import type { Band } from './phase-bands.ts'
import { ClientArrow } from './client.tsx'
import type { PictureProps } from '../picture.ts'

// Draws the contents of one column (a band) in the playground's PBFT diagram: the messages of one phase, as arrows
// between the replicas' lines. All sizes are in pixels. `part(...names)` names an element, and returns a CSS class if a
// lesson highlights it.

/** The vertical position of the client's line. */
export const clientY = 67

/** The text of a request's label is shortened to this width. */
const labelTextWidth = 44
/** A label is a rounded box that is centered on its replica's line. */
const labelHeight = 20
/** The client's arrow to a label starts this far into the band, and ends just above the box. */
const clientArrowInset = 4
const clientArrowEndAboveLine = labelHeight / 2 + 1

/** A narrower band gets narrower labels and margins. */
function sizesFor(bandWidth: number): { readonly labelWidth: number; readonly margin: number } {
  if (bandWidth > 130) return { labelWidth: 58, margin: 6 }
  if (bandWidth > 90) return { labelWidth: 44, margin: 6 }
  return { labelWidth: 36, margin: 3 }
}

/** Of the inherited props, `record` is the recorded run, `at` is the moment shown, and `width` is the band's width. */
interface MessagesProps extends PictureProps {
  /** How far the sequence number in the diagram has come. Its `requests` has each request's text, by digest. */
  readonly progress: Progress
  readonly band: Band
  /** The band's left edge. */
  readonly left: number
  /** The vertical position of a replica's line. */
  readonly yOf: (id: NodeId) => number
}

/** One band's arrows, and the labels that name the request at each sender or receiver. */
export function Messages(props: MessagesProps): JSX.Element {
  const { part, band, left, width, yOf } = props
  const { labelWidth, margin } = sizesFor(width)
  const start = left + margin
  const end = left + width - margin

  // A primary may propose different requests to different replicas, so its proposals are labeled at the receivers, on
  // the right. All other messages are labeled at their senders, on the left.
  const isAtReceivers = band.phase === 'pre-prepare' || band.phase === 'new-view'
  const labels = labelsOf(props, isAtReceivers)
  const labelX = isAtReceivers ? end - labelWidth : start

  // The arrows take the width that the labels leave.
  const labelSpace = labels.size > 0 ? labelWidth : 0
  const x1 = isAtReceivers ? start : start + labelSpace
  const x2 = isAtReceivers ? end - labelSpace : end

  return (
    <g class={band.phase}>
      {band.arrows.map(({ message }) => (
        <Arrow {...props} message={message} from={[x1, yOf(message.from)]} to={[x2, yOf(message.to)]} />
      ))}
      {[...labels].map(([id, text]) => (
        <g class="request-label">
          {band.phase === 'request' && (
            <ClientArrow
              from={[start + clientArrowInset, clientY]}
              to={[start + labelWidth / 2, yOf(id) - clientArrowEndAboveLine]}
            />
          )}
          <rect
            class={part('label', band.phase, id)}
            x={labelX}
            y={yOf(id) - labelHeight / 2}
            width={labelWidth}
            height={labelHeight}
            rx={4}
          />
          <text x={labelX + labelWidth / 2} y={yOf(id)}>
            {fitted(text, labelTextWidth)}
          </text>
        </g>
      ))}
    </g>
  )
}

/** For each replica, the name of the request that it has received in this band, or else of the one that it has sent. */
function labelsOf({ record, at, band, progress }: MessagesProps, isAtReceivers: boolean): Map<NodeId, string> {
  const labels = new Map<NodeId, string>()

  // Prepares and commits need labels only if they name different requests.
  const isVote = band.phase === 'prepare' || band.phase === 'commit'
  if (isVote && new Set(band.arrows.map(({ digest }) => digest)).size < 2) return labels

  for (const { message, digest } of band.arrows) {
    // A faulty replica may vote differently to each receiver, so no single label fits it.
    const isFromFaultyReplica = record.liars.includes(message.from)
    if (isVote && isFromFaultyReplica) continue

    // A client's request has no digest, but its own text. Any other message without one names no request.
    const textWithoutDigest = band.phase === 'request' ? message.text : 'none'
    const text = digest === undefined ? textWithoutDigest : (progress.requests.get(digest) ?? 'other')

    if (!isAtReceivers) labels.set(message.from, text)
    else if (hasArrived(message, at)) labels.set(message.to, text)
  }

  return labels
}
