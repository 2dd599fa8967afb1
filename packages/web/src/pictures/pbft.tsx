import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { PbftLook } from '../lenses/pbft/look.ts'
import { lastLookAt, lookAt } from '../recording/recording.ts'
import { latest } from '../recording/sorted.ts'
import { QuorumRows } from '../view/quorums.tsx'
import { statusText } from '../view/status-text.ts'
import { Arrow, clamp, fitted, hasArrived, Lane, namesWidth } from './lanes/lanes.tsx'
import { progressAt, type Band, type Progress } from './pbft/bands.ts'
import { ClientArrow, clientAt, ClientLane } from './pbft/client.tsx'
import type { PictureProps } from './picture.ts'
import './pbft.css'

// All sizes are in pixels.

/** The top of the diagram, which has the titles and the client's line. */
const headHeight = 84
/** The position of the client's line. */
const clientY = 67
/** The space for the quorums that a lesson may show below the picture. */
const quorumsHeight = 90
/** The space for the table, if it stands beside the diagram. */
const tableWidth = 400
/** A column of the diagram needs this width for its title to fit on one line. */
const bandWidthMin = 96
/** The column for the replies has no labels, so it gets only this fraction of the others' width. */
const replyShare = 0.75
/** The text of a request's label is shortened to this width. */
const labelTextWidth = 44

/**
 * The playground's picture for PBFT, at the moment `at` of a recorded run. It follows one sequence number. A diagram
 * shows that number's messages, with a line (a lane) for each replica and a column (a band) for each phase. A table
 * shows each replica's certificates.
 *
 * A step of a lesson (`props.scene`) can highlight elements of the picture. Each such element passes its names to
 * `props.part`, which returns a CSS class if the element is highlighted. The names are `member ID`,
 * `band PHASE view-VIEW`, `label PHASE ID`, `replica ID`, `accepted ID`, `prepared ID`, `committed ID`, `executed ID`
 * and `client`.
 */
export function Picture(props: PictureProps): JSX.Element {
  const { record, at, width, height, scene } = props

  // `progress` has the sequence number, its messages by band, and the requests that replicas have accepted for it.
  const progress = progressAt(record, at)
  // The legend explains the label "other" only if a message names a request that no replica has accepted.
  const hasUnacceptedRequest = progress.bands.some(({ arrows }) =>
    arrows.some(
      ({ message, digest }) => digest !== undefined && !progress.requests.has(digest) && hasArrived(message, at),
    ),
  )

  // Each replica has a lane in the diagram and a row in the table. In a wide, low frame, the two stand side by side,
  // and have the same height. Otherwise the table is below the diagram: a replica's row takes about half of that
  // replica's share of the height, and its lane takes the rest. `clamp` takes a minimum, a value and a maximum.
  const count = record.members.length
  const isSideBySide = width > 760 && height < 560
  // The space for text, such as the legend.
  const textHeight = isSideBySide ? 44 : 94
  const freeHeight = height - headHeight - textHeight - (scene?.quorums === undefined ? 0 : quorumsHeight)
  const rowHeight = clamp(26, freeHeight / (isSideBySide ? count : 2 * count), 64)
  const laneHeight = isSideBySide ? rowHeight : clamp(26, freeHeight / count - rowHeight, 84)

  return (
    <div class={`pbft ${isSideBySide ? 'flat' : ''}`} style={{ '--row': `${rowHeight - 4}px` }}>
      <Diagram
        {...props}
        width={isSideBySide ? width - tableWidth : width}
        progress={progress}
        laneHeight={laneHeight}
      />
      <div class="certificates">
        <div class="replica heads">
          <b>Number {progress.sequence}</b>
          <span class="pre-prepare">Accepted request</span>
          <span class="prepare">Prepare certificate</span>
          <span class="commit">Commit certificate</span>
          <span>Executed request</span>
        </div>
        {record.members.map((id) => (
          <Replica {...props} id={id} progress={progress} />
        ))}
      </div>
      <p class="key">
        <span>
          <i class="signature-key" /> signature ({progress.quorum} make a certificate)
        </span>
        <span>
          <i class="primary-key" /> primary
        </span>
        <span>● in flight</span>
        <span>✕ lost</span>
        {progress.bands.some(({ view }) => view > 0) && (
          <span>none: no certificate for number {progress.sequence}</span>
        )}
        {hasUnacceptedRequest && <span>other: a request that no replica accepted</span>}
        {record.liars.length > 0 && (
          <span>
            <i class="faulty-key" /> faulty
          </span>
        )}
      </p>
      <QuorumRows {...props} />
    </div>
  )
}

interface DiagramProps extends PictureProps {
  readonly progress: Progress
  readonly laneHeight: number
}

function Diagram(props: DiagramProps): JSX.Element {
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

/** One replica's row in the table of certificates. */
function Replica(props: PictureProps & { readonly id: NodeId; readonly progress: Progress }): JSX.Element {
  const { record, at, part, id, progress } = props
  // A "look" is a replica's visible state. While the replica is down, the row keeps showing its last one.
  const look = lastLookAt(record, id, at) as PbftLook | undefined
  const isDown = lookAt(record, id, at) === undefined
  const slot = look?.slots.find(({ sequence }) => sequence === progress.sequence)

  // The link `a>b` is the direction from a to b.
  const cutLinks = latest(record.cuts, at)?.links ?? new Set()
  const isCutBothWays = (other: NodeId): boolean => cutLinks.has(`${id}>${other}`) && cutLinks.has(`${other}>${id}`)
  const isCutOff = cutLinks.size > 0 && record.members.every((other) => other === id || isCutBothWays(other))

  // `words` is "primary" or "backup". During a view change, the replica is neither.
  const role = look?.isChanging === true ? 'waiting' : look?.words
  const status = isCutOff ? 'cut off' : role

  // A certificate has one box for each signature that it needs.
  const certificate = (name: string, signers: readonly NodeId[] = []): JSX.Element => (
    <span class={`certificate ${name} ${signers.length >= progress.quorum ? 'full' : ''} ${part(name, id)}`}>
      {Array.from({ length: progress.quorum }, (_, i) => (
        <span class={i < signers.length ? 'signed' : ''}>{signers[i]}</span>
      ))}
    </span>
  )

  return (
    <div class={`replica ${part('replica', id)}`}>
      <span>
        <b>{id}</b> <small>{isDown ? statusText(record, id, at) : status}</small>
      </span>
      {record.liars.includes(id) ? (
        <span class="untrusted">faulty: its state cannot be trusted</span>
      ) : (
        <>
          <span class={`held pre-prepare ${part('accepted', id)}`}>{slot?.accepted?.text}</span>
          {certificate('prepared', slot?.prepares)}
          {certificate('committed', slot?.commits)}
          <span class={`held executed ${part('executed', id)}`}>{slot?.executed}</span>
        </>
      )}
    </div>
  )
}
