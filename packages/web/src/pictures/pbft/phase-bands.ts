import type { PbftMeaning, Phase } from '../../lenses/pbft/labels.ts'
import type { PbftLook } from '../../lenses/pbft/look.ts'
import type { Message } from '../../recording/message.ts'
import { lastLookAt, type Recorded } from '../../recording/recording.ts'
import { hasArrived } from '../lanes/lanes.tsx'

// Sorts the recorded messages of a PBFT run into the columns of the playground's picture, which are called bands. Each
// band has the messages of one phase in one view, for one sequence number, up to the moment `at`.
//
// `lastLookAt` returns a replica's last visible state up to a moment, even if the replica is down.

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

/**
 * The first broadcast of a request that got the sequence number. `texts` names those requests. While there are none,
 * any request will do.
 */
export function requestBand(messages: readonly Message[], texts: readonly string[]): Band {
  const requests = messages.filter(
    ({ kind, text }) => kind === 'client' && (texts.length === 0 || texts.includes(text)),
  )
  const [first] = requests
  const broadcast = requests.filter(({ from, sent }) => from === first?.from && sent === first.sent)
  return { phase: 'request', view: 0, arrows: broadcast.map((message) => ({ message, digest: undefined })) }
}

/** The bands of one view for one sequence number, in the order of the phases. */
export function phaseBands(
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
