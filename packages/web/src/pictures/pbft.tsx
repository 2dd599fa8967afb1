import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { PbftLook } from '../lenses/pbft/look.ts'
import { lastLookAt, lookAt } from '../recording/recording.ts'
import { latest } from '../recording/sorted.ts'
import { QuorumRows } from '../view/quorums.tsx'
import { statusText } from '../view/status-text.ts'
import { clamp, hasArrived } from './lanes/lanes.tsx'
import { progressAt, type Progress } from './pbft/bands.ts'
import type { PictureProps } from './picture.ts'
import { Diagram, headHeight } from './pbft/diagram.tsx'
import './pbft.css'

/** The pixels for the quorums that a lesson may show below the picture. */
const quorumsHeight = 90
/** The pixels for the table, if it stands beside the diagram. */
const tableWidth = 400
/** The limits, in pixels, on the height of a replica's row in the table and of its lane in the diagram. */
const heightMin = 26
const rowHeightMax = 64
const laneHeightMax = 84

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

  // In a wide, low frame, the table stands beside the diagram. Otherwise it is below.
  const isSideBySide = width > 760 && height < 560
  // The replicas get the height that is left by the diagram's titles (`headHeight`), the legend and the quorums.
  const textHeight = isSideBySide ? 44 : 94
  const freeHeight = height - headHeight - textHeight - (scene?.quorums === undefined ? 0 : quorumsHeight)

  // Side by side, a replica's row and lane both get its whole share of the height. Otherwise they have to split it.
  // `clamp` takes the minimum, the value and the maximum. The CSS variable `--row` leaves out the 4 px between rows.
  const heightPerReplica = freeHeight / record.members.length
  const rowHeight = clamp(heightMin, isSideBySide ? heightPerReplica : heightPerReplica / 2, rowHeightMax)
  const laneHeight = isSideBySide ? rowHeight : clamp(heightMin, heightPerReplica - rowHeight, laneHeightMax)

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
      <p class="key" translate>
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

/** One replica's row in the table of certificates. */
function Replica(props: PictureProps & { readonly id: NodeId; readonly progress: Progress }): JSX.Element {
  const { record, at, part, id, progress } = props
  // A "look" is a replica's visible state. While the replica is down, the row keeps showing its last one.
  const look = lastLookAt(record, id, at) as PbftLook | undefined
  const isDown = lookAt(record, id, at) === undefined
  const slot = look?.slots.find(({ sequence }) => sequence === progress.sequence)

  // `record.cuts` lists, over time, which links are cut, and `latest` picks the entry that applies at this moment. The
  // link `a>b` is the direction from a to b.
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
