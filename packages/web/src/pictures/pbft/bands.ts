// Chooses what the playground's PBFT picture shows at the moment `at` of a recorded run: one sequence number, and its
// messages grouped by phase. Each group is drawn as a column, which is called a band.
//
// A look is a replica's visible state. `lastLookAt` returns the last one up to a moment, even if the replica is down.

import type { PbftMeaning, Phase } from '../../lenses/pbft/labels.ts'
import type { PbftLook } from '../../lenses/pbft/look.ts'
import type { Message } from '../../recording/message.ts'
import { lastLookAt, type Recorded } from '../../recording/recording.ts'
import { firstAfter, timeOf } from '../../recording/sorted.ts'
import { hasArrived } from '../lanes/lanes.tsx'

/** A message that is drawn, and the digest of the request that it names for the sequence number shown. */
export interface BandArrow {
  readonly message: Message
  readonly digest: string | undefined
}

/** The messages of one phase in one view, at most one for each link. */
export interface Band {
  readonly phase: Phase
  readonly view: number
  readonly arrows: readonly BandArrow[]
}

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
  // Judge by a slightly earlier moment, so that the student sees the full certificates before the picture moves on.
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
  for (const samples of record.members.map((id) => record.samples(id))) {
    const end = firstAfter(samples, at, timeOf)
    for (const { look } of samples.slice(Math.max(0, end - searchDepth), end)) {
      const accepted = (look as PbftLook | undefined)?.slots.find((slot) => slot.sequence === sequence)?.accepted
      if (accepted !== undefined) requests.set(accepted.digest, accepted.text)
    }
  }
  return requests
}

/**
 * The first broadcast of a request that got the sequence number. `texts` names those requests. While there are none,
 * any request will do.
 */
function requestBand(messages: readonly Message[], texts: readonly string[]): Band {
  const requests = messages.filter(
    ({ kind, text }) => kind === 'client' && (texts.length === 0 || texts.includes(text)),
  )
  const [first] = requests
  const broadcast = requests.filter(({ from, sent }) => from === first?.from && sent === first.sent)
  return { phase: 'request', view: 0, arrows: broadcast.map((message) => ({ message, digest: undefined })) }
}

/** The bands of one view for one sequence number, in the order of the phases. */
function phaseBands(
  record: Recorded,
  messages: readonly (Message & PbftMeaning)[],
  at: number,
  sequence: number,
  view: number,
): Band[] {
  const band = (phase: Phase): Band => collectBand(record, messages, at, { sequence, view, phase })

  const votes = [band('prepare'), band('commit')]
  if (view === 0) return [band('pre-prepare'), ...votes]

  // If the new-view message carries a request over for this sequence number, it takes the place of the pre-prepare.
  // Otherwise the new primary sends an ordinary pre-prepare.
  const newView = band('new-view')
  const needsPrePrepare = newView.arrows.length > 0 && newView.arrows.every(({ digest }) => digest === undefined)
  return [band('view-change'), newView, ...(needsPrePrepare ? [band('pre-prepare')] : []), ...votes]
}

/** The band of one phase of one view, for one sequence number. */
function collectBand(
  record: Recorded,
  messages: readonly (Message & PbftMeaning)[],
  at: number,
  { sequence, view, phase }: { readonly sequence: number; readonly view: number; readonly phase: Phase },
): Band {
  // Whether a message has arrived in time to be of use. A commit is of use in any view. Any other message is useless
  // once its receiver has moved on to a later view.
  const hasArrivedInTime = (message: Message): boolean => {
    if (!hasArrived(message, at)) return false
    if (phase === 'commit') return true

    const receiver = lastLookAt(record, message.to, message.arrives ?? at) as PbftLook | undefined
    return (receiver?.view ?? 0) <= view
  }

  const isViewChangePhase = phase === 'view-change' || phase === 'new-view'
  const arrows = new Map<string, BandArrow>()

  // A message on the network may bundle several of the paper's messages, which are its statements.
  for (const message of messages)
    for (const statement of message.statements ?? []) {
      if (statement.phase !== phase || statement.view !== view) continue

      // The messages of a view change are shown even if they do not mention this sequence number.
      const digest = statement.proposals.find((proposal) => proposal.sequence === sequence)?.digest
      if (digest === undefined && !isViewChangePhase) continue

      // Each link gets one arrow. A new-view message is also relayed by the backups, so it gets one per receiver.
      const key = phase === 'new-view' ? message.to : `${message.from}>${message.to}`

      // The arrow shows the first message, unless that has not arrived and a retransmission has.
      const shown = arrows.get(key)?.message
      if (shown === undefined || (!hasArrived(shown, at) && hasArrivedInTime(message)))
        arrows.set(key, { message, digest })
    }

  return { phase, view, arrows: [...arrows.values()] }
}
