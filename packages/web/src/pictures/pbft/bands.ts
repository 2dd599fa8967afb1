// Chooses what the PBFT picture shows at a moment: one sequence number, and its messages grouped by phase. Each group
// is drawn as a column, which is called a band.

import type { PbftLook, PbftMeaning, Phase } from '../../lenses/pbft.ts'
import type { Message } from '../../recording/message.ts'
import { lastLookAt, type Recorded } from '../../recording/recording.ts'
import { firstAfter, timeOf } from '../../recording/sorted.ts'
import { hasArrived } from '../lanes/lanes.tsx'

/** A message, and the digest of the request that it names for the sequence number shown. */
export interface Sent {
  readonly message: Message
  readonly digest: string | undefined
}

/** The messages of one phase in one view, at most one for each link. */
export interface Band {
  readonly phase: Phase
  readonly view: number
  readonly sent: readonly Sent[]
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
const searched = 1500

/** Follows the first sequence number that a quorum has not executed yet, or else the last one. */
export function progressAt(record: Recorded, at: number): Progress {
  const { members, liars, lens, plan } = record
  const quorum = lens.quorum?.(plan?.nodes.length ?? members.length, plan?.settings) ?? members.length
  const looks = members.flatMap((id) => (lastLookAt(record, id, at) as PbftLook | undefined) ?? [])

  // Choose the sequence number.
  const honest = members.filter((id) => !liars.includes(id))
  // What each honest replica had executed one message delay ago. The delay leaves time to see the full certificates.
  const executed = honest.map(
    (id) => (lastLookAt(record, id, at - record.typicalLatency) as PbftLook | undefined)?.executed ?? 0,
  )
  const numbered = looks.flatMap(({ slots }) => slots.filter(({ accepted }) => accepted).map((slot) => slot.sequence))
  const last = Math.max(1, ...executed, ...numbered)
  const executedByQuorum = executed.toSorted((a, b) => b - a)[quorum - 1] ?? last
  const sequence = Math.min(last, executedByQuorum + 1)

  // Choose the view. A single replica that asks for a later view does not end the current one.
  const secondHighestView = looks.map(({ view }) => view).toSorted((a, b) => b - a)[1] ?? 0
  const view = Math.max(secondHighestView, ...looks.filter(({ isChanging }) => !isChanging).map((look) => look.view))

  const end = firstAfter(record.messages, at, ({ sent }) => sent)
  const messages = record.messages.slice(Math.max(0, end - searched), end)
  const requests = requestsAt(record, at, sequence)
  const bandsOf = (shown: number): Band[] =>
    // Only view 0 begins with the client's request.
    shown === 0
      ? [requestBand(messages, [...requests.values()]), ...phaseBands(record, messages, at, sequence, shown)]
      : phaseBands(record, messages, at, sequence, shown)

  const previous = view > 0 ? bandsOf(view - 1) : []
  const isContinued = previous.some(({ phase, sent }) => phase === 'pre-prepare' && sent.length > 0)
  return { sequence, quorum, requests, bands: [...(isContinued ? previous : []), ...bandsOf(view)] }
}

function requestsAt(record: Recorded, at: number, sequence: number): ReadonlyMap<string, string> {
  const requests = new Map<string, string>()
  for (const samples of record.members.map((id) => record.samples(id))) {
    const end = firstAfter(samples, at, timeOf)
    for (const { look } of samples.slice(Math.max(0, end - searched), end)) {
      const accepted = (look as PbftLook | undefined)?.slots.find((slot) => slot.sequence === sequence)?.accepted
      if (accepted !== undefined) requests.set(accepted.digest, accepted.text)
    }
  }
  return requests
}

/** The first broadcast of the request that got the sequence number, or of any request while there is none. */
function requestBand(messages: readonly Message[], texts: readonly string[]): Band {
  const requests = messages.filter(
    ({ kind, text }) => kind === 'client' && (texts.length === 0 || texts.includes(text)),
  )
  const [first] = requests
  const broadcast = requests.filter(({ from, sent }) => from === first?.from && sent === first.sent)
  return { phase: 'request', view: 0, sent: broadcast.map((message) => ({ message, digest: undefined })) }
}

/** The bands of one view for one sequence number, in the order of the phases. */
function phaseBands(
  record: Recorded,
  messages: readonly (Message & PbftMeaning)[],
  at: number,
  sequence: number,
  view: number,
): Band[] {
  // Whether a message arrived before its receiver moved on to a later view.
  const isInTime = (message: Message): boolean =>
    hasArrived(message, at) &&
    ((lastLookAt(record, message.to, message.arrives ?? at) as PbftLook | undefined)?.view ?? 0) <= view

  const band = (phase: Phase): Band => {
    const links = new Map<string, Sent>()
    for (const message of messages)
      for (const statement of message.statements ?? []) {
        if (statement.phase !== phase || statement.view !== view) continue
        const digest = statement.proposals.find((proposal) => proposal.sequence === sequence)?.digest
        if (digest === undefined && phase !== 'view-change' && phase !== 'new-view') continue

        // A retransmission replaces a lost message if the receiver can still use it. A commit is usable in any view.
        const isUsed = phase === 'commit' ? hasArrived(message, at) : isInTime(message)
        // Backups relay the new-view message, which matters only to a replica that missed the primary's.
        const link = phase === 'new-view' ? message.to : `${message.from}>${message.to}`
        const earlier = links.get(link)?.message
        if (earlier === undefined || (!hasArrived(earlier, at) && isUsed)) links.set(link, { message, digest })
      }
    return { phase, view, sent: [...links.values()] }
  }

  const votes = [band('prepare'), band('commit')]
  if (view === 0) return [band('pre-prepare'), ...votes]

  // A new-view message takes the place of the pre-prepare for the requests that it carries over.
  const newView = band('new-view')
  const needsPrePrepare = newView.sent.length > 0 && newView.sent.every(({ digest }) => digest === undefined)
  return [band('view-change'), newView, ...(needsPrePrepare ? [band('pre-prepare')] : []), ...votes]
}
