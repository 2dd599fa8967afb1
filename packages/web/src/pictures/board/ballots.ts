// Reconstructs the history of each Paxos ballot for the picture, from the visible states (looks) that the members have
// had. A member's own state holds only its latest promise and acceptance.

import type { NodeId } from 'synod/internal/core'
import type { PaxosLook } from '../../lenses/paxos.ts'
import type { Recorded } from '../../recording/recording.ts'

/** What has happened in one ballot. No member knows all of it. */
export interface BallotHistory {
  /** `2.a`: the round, and the proposer. */
  readonly name: string
  /** Empty until phase 2. */
  value: string
  /** The acceptors that have promised, each with the value that it had accepted before, or ''. */
  readonly promised: Map<NodeId, string>
  /** The acceptors whose promises the proposer has counted. */
  readonly counted: Set<NodeId>
  readonly accepted: Set<NodeId>
}

/** Orders ballot names by round, then by proposer. */
export function compareBallots(one: string, other: string): number {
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

  for (const id of record.members)
    for (const { ballot, proposes, reports, promised, acceptedIn, accepted } of looksUntil(record, id, at)) {
      // The member as a proposer.
      if (proposes !== '') historyOf(ballot).value = proposes
      if (ballot !== '') {
        const history = historyOf(ballot)
        for (const [acceptor, report] of Object.entries(reports)) {
          history.promised.set(acceptor, report)
          history.counted.add(acceptor)
        }
      }

      // The member as an acceptor. Accepting a ballot also raises `promised` to it, which is not a phase 1 promise.
      if (promised !== acceptedIn) historyOf(promised).promised.set(id, accepted)
      if (acceptedIn !== '') {
        const history = historyOf(acceptedIn)
        history.value = accepted
        history.accepted.add(id)
      }
    }

  return [...ballots.values()].toSorted((a, b) => compareBallots(a.name, b.name))
}
