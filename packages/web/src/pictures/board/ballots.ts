// Reconstructs the history of each Paxos ballot for the playground's picture. A member's state holds only its latest
// promise and acceptance, so this goes through all visible states (looks) that the members have had in a recorded run.
// In a look, an empty string stands for no ballot or no value.

import type { NodeId } from 'synod/internal/core'
import type { PaxosLook } from '../../lenses/paxos/look.ts'
import type { Recorded } from '../../recording/recording.ts'

/** What has happened in one ballot. No member knows all of it. */
export interface BallotHistory {
  /** `2.a`: the round, and the proposer. */
  readonly name: string
  /** The proposed value. Empty until phase 2. */
  value: string
  /** The acceptors that have promised, each with the value that it had accepted before, or ''. */
  readonly promised: Map<NodeId, string>
  /** The acceptors whose promises the proposer has counted. */
  readonly counted: Set<NodeId>
  /** The acceptors that have accepted the value. */
  readonly accepted: Set<NodeId>
}

/** Orders ballot names by round, then by proposer. */
export function compareBallots(one: string, other: string): number {
  // `parseInt` reads the round, and stops at the dot. If the rounds are equal, the names differ only in the proposer.
  const byRound = Number.parseInt(one, 10) - Number.parseInt(other, 10)
  const byProposer = Number(one > other) - Number(one < other)
  return byRound || byProposer
}

/** A member's looks up to a moment, oldest first. */
export function looksUntil(record: Recorded, id: NodeId, until: number): readonly PaxosLook[] {
  return record.samples(id).flatMap(({ at, look }) => (at <= until && look !== undefined ? [look as PaxosLook] : []))
}

/** The value that a member was last asked to propose. The member itself forgets it when it decides or crashes. */
export function inputAt(record: Recorded, id: NodeId, at: number): string {
  return looksUntil(record, id, at).findLast(({ input }) => input !== '')?.input ?? ''
}

/** All ballots up to a moment, lowest first. */
export function ballotsAt(record: Recorded, at: number): readonly BallotHistory[] {
  const ballots = new Map<string, BallotHistory>()
  const historyOf = (name: string): BallotHistory => {
    const ballot = ballots.get(name) ?? {
      name,
      value: '',
      promised: new Map(),
      counted: new Set(),
      accepted: new Set(),
    }
    ballots.set(name, ballot)
    return ballot
  }

  // A proposer knows its own `ballot`, the value that it `proposes`, and the promises that it has counted (`reports`).
  const addProposer = ({ ballot, proposes, reports }: PaxosLook): void => {
    if (proposes !== '') historyOf(ballot).value = proposes
    if (ballot === '') return

    const history = historyOf(ballot)
    for (const [acceptor, earlierValue] of Object.entries(reports)) {
      history.promised.set(acceptor, earlierValue)
      history.counted.add(acceptor)
    }
  }

  // An acceptor knows the last ballot that it has promised, and the last ballot in which it has accepted a value.
  const addAcceptor = (id: NodeId, look: PaxosLook): void => {
    const { promised: promisedBallot, acceptedIn: acceptedBallot, accepted: acceptedValue } = look

    // Accepting a ballot also raises the promised ballot to it. So only if the two differ was there a phase 1 promise.
    if (promisedBallot !== acceptedBallot) historyOf(promisedBallot).promised.set(id, acceptedValue)
    if (acceptedBallot === '') return

    const history = historyOf(acceptedBallot)
    history.value = acceptedValue
    history.accepted.add(id)
  }

  for (const id of record.members)
    for (const look of looksUntil(record, id, at)) {
      addProposer(look)
      addAcceptor(id, look)
    }

  return [...ballots.values()].toSorted((a, b) => compareBallots(a.name, b.name))
}
