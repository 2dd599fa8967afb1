import { majority, type NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { PaxosLook } from '../lenses/paxos.ts'
import { lastLookAt, type Recorded } from '../recording/recording.ts'
import { ballotsAt, compareBallots, inputAt, type BallotHistory } from './board/ballots.ts'
import { Board, Row, Value } from './board/board.tsx'
import type { PictureProps } from './picture.ts'

const ballotsMax = 3

/** The quorum sizes of phase 1 and phase 2. */
interface Quorums {
  readonly prepare: number
  readonly accept: number
}

/**
 * The picture for Paxos: each acceptor's state, and below it the two quorums that each recent ballot collects.
 *
 * A lesson can highlight the ring's parts; `row NAME` and `cell NAME ID`, where NAME is `input`, `promised`,
 * `accepted`, `decided`, `promises-BALLOT` or `accepts-BALLOT`; and `ballot BALLOT`.
 */
export function Picture(props: PictureProps): JSX.Element {
  const { record, at } = props
  const lookOf = (id: NodeId): PaxosLook | undefined => lastLookAt(record, id, at) as PaxosLook | undefined
  const { prepare, accept } = quorumsOf(record)
  const ballots = ballotsAt(record, at)
    .filter(({ promised }) => promised.size > 0)
    .slice(-ballotsMax)

  const promise = (id: NodeId): JSX.Element | undefined => {
    const ballot = lookOf(id)?.promised ?? ''
    return ballot === '' ? undefined : <span class="chip">{ballot}</span>
  }
  const accepted = (id: NodeId): JSX.Element => (
    <Value value={lookOf(id)?.accepted} note={`in ${lookOf(id)?.acceptedIn}`} />
  )

  return (
    <Board
      {...props}
      needs={{ promises: prepare, accepts: accept }}
      phoneHeight={180 + 68 * Math.max(2, ballots.length)}
    >
      <Row {...props} name="input" label="input" cell={(id) => <Value value={inputAt(record, id, at)} />} />
      <Row {...props} name="promised" label="promised" cell={promise} />
      <Row {...props} name="accepted" label="accepted" cell={accepted} />
      <Row {...props} name="decided" label="decided" cell={(id) => <Value value={lookOf(id)?.decided} isFinal />} />
      {ballots.map((ballot) => (
        <Ballot {...props} ballot={ballot} />
      ))}
      {ballots.length > 0 && (
        <p class="key">
          <span>
            <i class="chip" /> promise counted
          </span>
          <span>
            <i class="chip pending" /> not counted
          </span>
          <span>✗ promised higher</span>
        </p>
      )}
    </Board>
  )
}

/** One ballot's promises and acceptances, and whether it has won, has lost or is still open. */
function Ballot({ ballot, ...props }: PictureProps & { readonly ballot: BallotHistory }): JSX.Element {
  const { record, at, part } = props
  const { name, value, promised, counted, accepted } = ballot
  const quorums = quorumsOf(record)

  const hasPromisedHigher = (id: NodeId): boolean =>
    compareBallots((lastLookAt(record, id, at) as PaxosLook | undefined)?.promised ?? '', name) > 0
  const refusal = (id: NodeId): JSX.Element | undefined =>
    hasPromisedHigher(id) ? <span class="chip bare">✗</span> : undefined
  const promise = (id: NodeId): JSX.Element | undefined => {
    // `report` is the value that the acceptor had accepted before: empty for none, and undefined without a promise.
    const report = promised.get(id)
    if (report === undefined) return refusal(id)
    return <span class={counted.has(id) ? 'chip' : 'chip pending'}>{report === '' ? '✓' : `had ${report}`}</span>
  }

  const isChosen = accepted.size >= quorums.accept
  // A ballot is lost once too few acceptors have accepted it, or still could.
  const isLost = record.members.filter((id) => accepted.has(id) || !hasPromisedHigher(id)).length < quorums.accept
  const acceptance = (id: NodeId): JSX.Element | undefined =>
    accepted.has(id) ? <Value value={value} isFinal={isChosen} /> : refusal(id)
  const progress =
    value === ''
      ? `has ${counted.size} of ${quorums.prepare} promises needed`
      : `has ${accepted.size} of ${quorums.accept} accepts needed`

  return (
    <div class={`ballot ${part('ballot', name)}`}>
      <p>
        <b>Ballot {name}</b>
        {isChosen ? <b class="is-chosen">{value} is chosen</b> : <span>{isLost ? 'can no longer win' : progress}</span>}
      </p>
      <Row {...props} name={`promises-${name}`} label="1. promise" cell={promise} />
      <Row {...props} name={`accepts-${name}`} label="2. accept" cell={acceptance} />
    </div>
  )
}

/** The quorum sizes of the two phases. A model's bounds or a plan's settings may replace the majorities. */
function quorumsOf({ plan, bounds, members }: Recorded): Quorums {
  const accept = bounds?.['acceptQuorum']
  if (typeof accept === 'number') return { prepare: members.length - accept + 1, accept }
  const settings = plan?.settings as { readonly paxos?: { readonly quorums?: Quorums } } | null | undefined
  return settings?.paxos?.quorums ?? { prepare: majority(members.length), accept: majority(members.length) }
}
