import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import { Arrow, fitted, hasArrived, Lane, namesWidth } from '../lanes/lanes.tsx'
import type { Band, Progress } from './bands.ts'
import { ClientArrow, clientAt, ClientLane } from './client.tsx'
import type { PictureProps } from '../picture.ts'

// The diagram in the playground's PBFT picture. It shows the messages for one sequence number, with a line (a lane) for
// each replica and a column (a band) for each phase. All sizes are in pixels. `part(...names)` names an element, and
// returns a CSS class if a lesson highlights it.

/** The height of the diagram's top, which has the titles and the client's line. */
export const headHeight = 84
/** The position of the client's line. */
const clientY = 67

/** A column of the diagram needs this width for its title to fit on one line. */
const bandWidthMin = 96
/** The column for the replies has no labels, so it gets only this fraction of the others' width. */
const replyShare = 0.75
/** The text of a request's label is shortened to this width. */
const labelTextWidth = 44

interface DiagramProps extends PictureProps {
  readonly progress: Progress
  readonly laneHeight: number
}

export function Diagram(props: DiagramProps): JSX.Element {
  const { record, at, width, part, progress, laneHeight } = props
  const space = width - namesWidth - 2

  // After a view change, there are bands for two views. Those of the previous view are shown only if all bands fit. A
  // phone never shows more than the last four bands.
  const allBandsFit = (progress.bands.length + replyShare) * bandWidthMin <= space
  const currentView = progress.bands.at(-1)?.view ?? 0
  const fittingBands = progress.bands.filter(({ view }) => allBandsFit || view === currentView)
  const bands = props.isPhone === true ? fittingBands.slice(-4) : fittingBands

  // One more column follows the bands, for the replies to the client.
  const columns = [...bands, { phase: 'reply', view: currentView }]
  const bandWidth = space / (bands.length + replyShare)
  const spanOf = (phase: string): number => (phase === 'reply' ? replyShare : 1) * bandWidth
  // In a narrow column, a title such as "pre-prepare" is broken after its hyphen.
  const titleLines = (phase: string): string[] => (bandWidth < bandWidthMin ? phase.split(/(?<=-)/) : [phase])

  // Wide columns get a larger font.
  const isRoomy = bandWidth > 130
  const height = headHeight + record.members.length * laneHeight
  const yOf = (id: NodeId): number => headHeight + (record.members.indexOf(id) + 0.5) * laneHeight
  const label = `Messages for sequence number ${progress.sequence}, by phase`

  return (
    <svg class={`lane-diagram ${isRoomy ? 'roomy' : ''}`} width={width} height={height} role="img" aria-label={label}>
      {columns.map(({ phase, view }, i) => (
        <g class={phase} transform={`translate(${namesWidth + i * bandWidth} 0)`}>
          <rect
            class={`band ${part('band', phase, `view-${view}`)}`}
            x={2}
            y={18}
            width={spanOf(phase) - 4}
            height={height - 20}
            rx={6}
          />
          {view !== bands[i - 1]?.view && (
            <text class="view-title" x={4} y={7}>
              View {view}
            </text>
          )}
          {titleLines(phase).map((line, row, lines) => (
            <text class="band-title" x={spanOf(phase) / 2} y={44 + 13 * row - 7 * lines.length}>
              {line}
            </text>
          ))}
        </g>
      ))}
      {record.members.map((id) => (
        <Lane {...props} id={id} y={yOf(id)} end={width - 4} />
      ))}
      {bands.map((band, i) => (
        <Messages {...props} band={band} left={namesWidth + i * bandWidth} width={bandWidth} yOf={yOf} />
      ))}
      <ClientLane
        {...props}
        client={clientAt(record, at, progress)}
        y={clientY}
        left={namesWidth + bands.length * bandWidth}
        right={width - 6}
        yOf={yOf}
        isRoomy={isRoomy}
      />
    </svg>
  )
}

interface MessagesProps extends DiagramProps {
  readonly band: Band
  readonly left: number
  readonly yOf: (id: NodeId) => number
}

/** One band's arrows, and the labels that name the request at each sender or receiver. */
function Messages(props: MessagesProps): JSX.Element {
  const { part, band, left, width, yOf } = props
  // A narrower band gets narrower labels and margins.
  const mediumLabelWidth = width > 90 ? 44 : 36
  const labelWidth = width > 130 ? 58 : mediumLabelWidth
  const margin = width > 90 ? 6 : 3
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
            <ClientArrow from={[start + 4, clientY]} to={[start + labelWidth / 2, yOf(id) - 11]} />
          )}
          <rect
            class={part('label', band.phase, id)}
            x={labelX}
            y={yOf(id) - 10}
            width={labelWidth}
            height={20}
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
    if (isVote && record.liars.includes(message.from)) continue

    // A client's request has no digest, but its own text. Any other message without one names no request.
    const textWithoutDigest = band.phase === 'request' ? message.text : 'none'
    const text = digest === undefined ? textWithoutDigest : (progress.requests.get(digest) ?? 'other')

    if (!isAtReceivers) labels.set(message.from, text)
    else if (hasArrived(message, at)) labels.set(message.to, text)
  }

  return labels
}
