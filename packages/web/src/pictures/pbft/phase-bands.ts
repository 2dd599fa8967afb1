import type { PbftMeaning, Phase } from '../../lenses/pbft/labels.ts'
import type { PbftLook } from '../../lenses/pbft/look.ts'
import type { Message } from '../../recording/message.ts'
import { lastLookAt, type Recorded } from '../../recording/recording.ts'
import { hasArrived } from '../lanes/lanes.tsx'

// Sorts the recorded messages of a PBFT run into the columns of the playground's picture, which are called bands. Each
// band has the messages of one phase in one view, for one sequence number. `at` is the moment that the picture shows.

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
 * The band of the client's request. `acceptedTexts` has the labels of the requests that any replica has accepted for
 * the sequence number shown. The band has the first broadcast of one of them. While there are none, it takes that of
 * any request.
 */
export function requestBand(messages: readonly Message[], acceptedTexts: readonly string[]): Band {
  const requests = messages.filter(
    ({ kind, text }) => kind === 'client' && (acceptedTexts.length === 0 || acceptedTexts.includes(text)),
  )

  // A broadcast consists of the messages that one sender has sent at the same time.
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
  // Otherwise its arrows have no digest, and the new primary sends an ordinary pre-prepare.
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

    // A "look" is a replica's visible state. This is the receiver's last one up to the message's arrival.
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

      // The arrow shows the first message. A retransmission replaces it only if the first one is lost or still on its
      // way, and the retransmission has arrived in time.
      const shown = arrows.get(key)?.message
      if (shown === undefined || (!hasArrived(shown, at) && hasArrivedInTime(message)))
        arrows.set(key, { message, digest })
    }

  return { phase, view, arrows: [...arrows.values()] }
}
