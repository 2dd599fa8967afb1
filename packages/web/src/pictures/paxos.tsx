import { majority, type NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { PaxosLook } from '../lenses/paxos/look.ts'
import { lastLookAt, type Recorded } from '../recording/recording.ts'
import { ballotsAt, compareBallots, inputAt, type BallotHistory } from './board/ballots.ts'
import { Board, Row, Value } from './board/board.tsx'
import type { PictureProps } from './picture.ts'
import './paxos.css'

/** Only this many of the highest ballots are shown. */
const ballotsMax = 3

/** The quorum sizes of phase 1 and phase 2. */
interface Quorums {
  readonly prepare: number
  readonly accept: number
}

/**
 * The playground's picture for Paxos, at the moment `at` of a recorded run: a table of each acceptor's state, and below
 * it the promises and acceptances that each recent ballot has collected. A ballot is named `ROUND.PROPOSER`, and an
 * empty string stands for no ballot or no value.
 *
 * A lesson can highlight parts of the picture by name. Besides the parts of the ring of members, which `Board` draws
 * beside the table, these are `ballot BALLOT`, `row NAME` and `cell NAME ID`. NAME is `input`, `promised`, `accepted`,
 * `decided`, `promises-BALLOT` or `accepts-BALLOT`.
 */
export function Picture(props: PictureProps): JSX.Element {
  const { record, at } = props
  // A member's visible state, or its last one if it is down.
  const lookOf = (id: NodeId): PaxosLook | undefined => lastLookAt(record, id, at) as PaxosLook | undefined
  const { prepare, accept } = quorumsOf(record)
  const ballots = ballotsAt(record, at)
    .filter(({ promised }) => promised.size > 0)
    .slice(-ballotsMax)

  const promisedCell = (id: NodeId): JSX.Element | undefined => {
    const ballot = lookOf(id)?.promised ?? ''
    return ballot === '' ? undefined : <span class="chip">{ballot}</span>
  }
  const acceptedCell = (id: NodeId): JSX.Element => (
    <Value value={lookOf(id)?.accepted} note={`in ${lookOf(id)?.acceptedIn}`} />
  )

  // The height of the table on a phone, in pixels: a fixed part, and 68 for each ballot. There is always space for two.
  const phoneHeight = 180 + 68 * Math.max(2, ballots.length)

  return (
    <Board {...props} needs={{ promises: prepare, accepts: accept }} phoneHeight={phoneHeight}>
      <Row {...props} name="input" label="input" cell={(id) => <Value value={inputAt(record, id, at)} />} />
      <Row {...props} name="promised" label="promised" cell={promisedCell} />
      <Row {...props} name="accepted" label="accepted" cell={acceptedCell} />
      <Row {...props} name="decided" label="decided" cell={(id) => <Value value={lookOf(id)?.decided} isFinal />} />
      {ballots.map((ballot) => (
        <Ballot {...props} ballot={ballot} />
      ))}
      {ballots.length > 0 && (
        <p class="key" translate>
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
  // `promisers` has the acceptors that have promised, and `counted` those whose promises the proposer has counted.
  // `value` is empty until the ballot reaches phase 2.
  const { name, value, promised: promisers, counted, accepted } = ballot
  const quorums = quorumsOf(record)

  const hasPromisedHigher = (id: NodeId): boolean => {
    const look = lastLookAt(record, id, at) as PaxosLook | undefined
    return compareBallots(look?.promised ?? '', name) > 0
  }

  // An acceptor that has promised a higher ballot can no longer accept this one. The ballot is lost if the acceptors
  // that have accepted it and those that still could are together less than a quorum.
  const possibleAcceptors = record.members.filter((id) => accepted.has(id) || !hasPromisedHigher(id))
  const isLost = possibleAcceptors.length < quorums.accept
  const isChosen = accepted.size >= quorums.accept
  const progress =
    value === ''
      ? `has ${counted.size} of ${quorums.prepare} promises needed`
      : `has ${accepted.size} of ${quorums.accept} accepts needed`

  // The cell of an acceptor that has not taken part: a cross if it never will, and otherwise blank.
  const absentCell = (id: NodeId): JSX.Element | undefined =>
    hasPromisedHigher(id) ? <span class="chip bare">✗</span> : undefined

  const promiseCell = (id: NodeId): JSX.Element | undefined => {
    if (!promisers.has(id)) return absentCell(id)

    // A promise reports the value that the acceptor had accepted before, if any.
    const earlierValue = promisers.get(id)
    const text = earlierValue === '' ? '✓' : `had ${earlierValue}`
    return <span class={counted.has(id) ? 'chip' : 'chip pending'}>{text}</span>
  }

  const acceptCell = (id: NodeId): JSX.Element | undefined =>
    accepted.has(id) ? <Value value={value} isFinal={isChosen} /> : absentCell(id)

  return (
    <div class={`ballot ${part('ballot', name)}`}>
      <p>
        <b>Ballot {name}</b>
        {isChosen ? <b class="is-chosen">{value} is chosen</b> : <span>{isLost ? 'can no longer win' : progress}</span>}
      </p>
      <Row {...props} name={`promises-${name}`} label="1. promise" cell={promiseCell} />
      <Row {...props} name={`accepts-${name}`} label="2. accept" cell={acceptCell} />
    </div>
  )
}

/** The quorum sizes of the two phases. They are majorities, unless the run sets others. */
function quorumsOf({ plan, bounds, members }: Recorded): Quorums {
  // A run from the model checker has `bounds`, which may set the size for phase 2. Phase 1 then gets the smallest size
  // with which any two quorums of the two phases overlap.
  const accept = bounds?.['acceptQuorum']
  if (typeof accept === 'number') return { prepare: members.length - accept + 1, accept }

  // A simulated run has a plan, whose settings may give both sizes.
  const settings = plan?.settings as { readonly paxos?: { readonly quorums?: Quorums } } | null | undefined
  return settings?.paxos?.quorums ?? { prepare: majority(members.length), accept: majority(members.length) }
}
