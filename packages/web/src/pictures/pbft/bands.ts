// Chooses what the playground's PBFT picture shows at the moment `at` of a recorded run: one sequence number, and its
// messages grouped by phase. Each group is drawn as a column, which is called a band.
//
// A look is a replica's visible state. `lastLookAt` returns the last one up to a moment, even if the replica is down.
// Each of a look's `slots` is the replica's state for one sequence number.

import type { PbftLook } from '../../lenses/pbft/look.ts'
import { lastLookAt, type Recorded } from '../../recording/recording.ts'
import { firstAfter, timeOf } from '../../recording/sorted.ts'
import { phaseBands, requestBand, type Band } from './phase-bands.ts'

/** The picture follows one sequence number. */
export interface Progress {
  readonly sequence: number
  readonly quorum: number
  /** The bands of the current view, after those of the previous view if it worked on the same sequence number. */
  readonly bands: readonly Band[]
  /** The text of each request that a replica has accepted for the sequence number, by digest. */
  readonly requests: ReadonlyMap<string, string>
}

/** How many of the latest messages, and of each replica's latest states, are searched. */
const searchDepth = 1500

export function progressAt(record: Recorded, at: number): Progress {
  // The `lens` is the playground's knowledge of the protocol. `plan` is the run's script, which has the initial nodes.
  const { members, lens, plan } = record
  const quorum = lens.quorum?.(plan?.nodes.length ?? members.length, plan?.settings) ?? members.length
  const looks = members.flatMap((id) => (lastLookAt(record, id, at) as PbftLook | undefined) ?? [])

  const sequence = sequenceToShow(record, at, looks, quorum)
  const view = viewToShow(looks)
  const requests = requestsAt(record, at, sequence)

  // The latest messages that were sent up to this moment. A message's `sent` is the time at which it left.
  const sentCount = firstAfter(record.messages, at, ({ sent }) => sent)
  const messages = record.messages.slice(Math.max(0, sentCount - searchDepth), sentCount)
  const bandsOf = (shownView: number): Band[] => {
    const phases = phaseBands(record, messages, at, sequence, shownView)
    // Only view 0 begins with the client's request.
    return shownView === 0 ? [requestBand(messages, [...requests.values()]), ...phases] : phases
  }

  // The previous view is shown too if its primary had proposed a request for this sequence number.
  const previousBands = view > 0 ? bandsOf(view - 1) : []
  const wasProposedBefore = previousBands.some(({ phase, arrows }) => phase === 'pre-prepare' && arrows.length > 0)
  return { sequence, quorum, requests, bands: [...(wasProposedBefore ? previousBands : []), ...bandsOf(view)] }
}

/** The first sequence number that a quorum of honest replicas has not executed yet, or else the last one in use. */
function sequenceToShow(record: Recorded, at: number, looks: readonly PbftLook[], quorum: number): number {
  // Judge by a slightly earlier moment, so that the student sees the completed quorums before the picture moves on.
  const earlier = at - record.typicalLatency
  const honest = record.members.filter((id) => !record.liars.includes(id))
  const lastExecuted = honest.map((id) => (lastLookAt(record, id, earlier) as PbftLook | undefined)?.executed ?? 0)

  const numbered = looks.flatMap(({ slots }) => slots.filter(({ accepted }) => accepted).map((slot) => slot.sequence))
  const lastInUse = Math.max(1, ...lastExecuted, ...numbered)

  // With a quorum of 3, the third highest of these numbers is the highest that a whole quorum has executed.
  const executedByQuorum = lastExecuted.toSorted((a, b) => b - a)[quorum - 1] ?? lastInUse
  return Math.min(lastInUse, executedByQuorum + 1)
}

/** The highest view that a replica works in, or that two have asked for. One replica's wish does not end a view. */
function viewToShow(looks: readonly PbftLook[]): number {
  const secondHighestView = looks.map(({ view }) => view).toSorted((a, b) => b - a)[1] ?? 0
  const activeViews = looks.filter(({ isChanging }) => !isChanging).map(({ view }) => view)
  return Math.max(secondHighestView, ...activeViews)
}

/** The requests that any replica has accepted for a sequence number, also in earlier views: their texts by digest. */
function requestsAt(record: Recorded, at: number, sequence: number): ReadonlyMap<string, string> {
  const requests = new Map<string, string>()
  // A replica's `samples` are its looks over time, oldest first.
  for (const samples of record.members.map((id) => record.samples(id))) {
    const end = firstAfter(samples, at, timeOf)
    for (const { look } of samples.slice(Math.max(0, end - searchDepth), end)) {
      const accepted = (look as PbftLook | undefined)?.slots.find((slot) => slot.sequence === sequence)?.accepted
      if (accepted !== undefined) requests.set(accepted.digest, accepted.text)
    }
  }
  return requests
}
