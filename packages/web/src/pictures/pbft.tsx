import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { PbftLook } from '../lenses/pbft.ts'
import { lastLookAt, lookAt } from '../recording/recording.ts'
import { latest } from '../recording/sorted.ts'
import { QuorumRows } from '../view/quorums.tsx'
import { statusText } from '../view/status-text.ts'
import { Arrow, clamp, fitted, hasArrived, Lane, namesWidth } from './lanes/lanes.tsx'
import { progressAt, type Band, type Progress } from './pbft/bands.ts'
import { ClientArrow, clientAt, ClientLane } from './pbft/client.tsx'
import type { PictureProps } from './picture.ts'

/** In pixels. The head has the titles and the client's lane. */
const headHeight = 84
const clientY = 67
const quorumsHeight = 90
const bandWidthMin = 96
/** The reply band has no labels, and is narrower than the others. */
const replyShare = 0.75

/**
 * The picture for PBFT. It follows one sequence number: a diagram shows its messages, with a line for each replica and
 * a column (a band) for each phase, and a table shows each replica's certificates.
 *
 * A lesson can highlight `member ID`, `band PHASE view-VIEW`, `label PHASE ID`, `replica ID`, `accepted ID`,
 * `prepared ID`, `committed ID`, `executed ID` and `client`.
 */
export function Picture(props: PictureProps): JSX.Element {
  const { record, at, width, height, scene } = props
  const progress = progressAt(record, at)
  // The legend explains the label "other" only if a message names a request that no replica has accepted.
  const hasUnacceptedRequest = progress.bands.some(({ sent }) =>
    sent.some(
      ({ message, digest }) => digest !== undefined && !progress.requests.has(digest) && hasArrived(message, at),
    ),
  )

  // In a wide, low frame, the table stands beside the diagram. Otherwise the two share the height.
  const count = record.members.length
  const isFlat = width > 760 && height < 560
  const free = height - headHeight - (isFlat ? 44 : 94) - (scene?.quorums === undefined ? 0 : quorumsHeight)
  const rowHeight = clamp(26, free / (isFlat ? count : 2 * count), 64)
  const laneHeight = isFlat ? rowHeight : clamp(26, free / count - rowHeight, 84)

  return (
    <div class={`pbft ${isFlat ? 'flat' : ''}`} style={{ '--row': `${rowHeight - 4}px` }}>
      <Diagram {...props} width={isFlat ? width - 400 : width} progress={progress} laneHeight={laneHeight} />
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
  // The previous view's bands are shown only if all bands fit.
  const fits = (progress.bands.length + replyShare) * bandWidthMin <= space
  const current = progress.bands.at(-1)?.view ?? 0
  // A phone has space for the last four phases.
  const bands = progress.bands.filter(({ view }) => fits || view === current).slice(props.isPhone === true ? -4 : 0)

  const bandWidth = space / (bands.length + replyShare)
  const columns = [...bands, { phase: 'reply', view: current }]
  const spanOf = (phase: string): number => (phase === 'reply' ? replyShare : 1) * bandWidth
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
          {(bandWidth < bandWidthMin ? phase.split(/(?<=-)/) : [phase]).map((line, row, lines) => (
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
  const mediumLabelWidth = width > 90 ? 44 : 36
  const labelWidth = width > 130 ? 58 : mediumLabelWidth
  const margin = width > 90 ? 6 : 3

  // The primary's proposals are labeled at their receivers, at the end of the arrows. All others are labeled at the
  // start.
  const isAtEnd = band.phase === 'pre-prepare' || band.phase === 'new-view'
  const labels = labelsOf(props, isAtEnd)
  const start = left + margin
  const end = left + width - margin
  const labelX = isAtEnd ? end - labelWidth : start
  const inset = labels.size > 0 ? labelWidth : 0
  const x1 = isAtEnd ? start : start + inset
  const x2 = isAtEnd ? end - inset : end

  return (
    <g class={band.phase}>
      {band.sent.map(({ message }) => (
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
            {fitted(text, 44)}
          </text>
        </g>
      ))}
    </g>
  )
}

/**
 * The request that each replica received (`isAtEnd`) or sent. Prepares and commits are labeled only if they name
 * different requests, and never at a faulty sender.
 */
function labelsOf({ record, at, band, progress: { requests } }: MessagesProps, isAtEnd: boolean): Map<NodeId, string> {
  const isVote = band.phase === 'prepare' || band.phase === 'commit'
  const labels = new Map<NodeId, string>()
  if (isVote && new Set(band.sent.map(({ digest }) => digest)).size < 2) return labels

  for (const { message, digest } of band.sent) {
    const absent = band.phase === 'request' ? message.text : 'none'
    const text = digest === undefined ? absent : (requests.get(digest) ?? 'other')
    if (isVote && record.liars.includes(message.from)) continue
    if (!isAtEnd) labels.set(message.from, text)
    else if (hasArrived(message, at)) labels.set(message.to, text)
  }
  return labels
}

/** One replica's row in the table of certificates. */
function Replica(props: PictureProps & { readonly id: NodeId; readonly progress: Progress }): JSX.Element {
  const { record, at, part, id, progress } = props
  const look = lastLookAt(record, id, at) as PbftLook | undefined
  const slot = look?.slots.find(({ sequence }) => sequence === progress.sequence)
  const links = latest(record.cuts, at)?.links ?? new Set()
  const isAlone =
    links.size > 0 &&
    record.members.every((other) => other === id || (links.has(`${id}>${other}`) && links.has(`${other}>${id}`)))
  const role = look?.isChanging === true ? 'waiting' : look?.words
  const status = isAlone ? 'cut off' : role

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
        <b>{id}</b> <small>{lookAt(record, id, at) === undefined ? statusText(record, id, at) : status}</small>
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
