import type { NodeId } from 'synod/internal/core'
import type { PictureProps } from '../../pictures/picture.ts'
import { lastLookAt, type Call } from '../../recording/recording.ts'

// Decides which client requests (calls) get a card on the ring, and which outcome the card shows.
//
// `record` is the recorded run, and `at` is the moment that is drawn. `scene` is the current step of a lesson, and is
// undefined in free play. `lastLookAt` returns a member's visible state, or its last one if the member is down.

/** Unless a lesson picks the requests, only the latest few get a card. */
const clientsMax = 2

/**
 * Some protocols decide a single value, and tell that decision to every client. Returns the member's decision, or '' if
 * it has not decided yet. For all other protocols, returns undefined.
 */
export function decisionToTell(record: PictureProps['record'], member: NodeId, at: number): string | undefined {
  return lastLookAt(record, member, at)?.tells
}

/** The client requests that get a card. */
export function shownCalls({ record, at, since: previousStepAt, scene }: PictureProps): readonly Call[] {
  const { calls } = record

  // A lesson's step may pick the requests itself, by index.
  const picked = scene?.clients?.flatMap((index) => calls[index] ?? [])
  if (picked !== undefined) return picked.filter((call) => call.at <= at)

  // Otherwise a request is shown if it still waits, or has ended since the previous step. `ended` says when and how a
  // request ends, and is undefined if it is still open at the end of the recording.
  const isCurrent = (call: Call): boolean => {
    if (call.ended === undefined) return true
    return call.ended.at > previousStepAt && !isMereInput(call)
  }

  // In free play, any request to a protocol that decides a single value is shown, so that its card can tell the
  // decision.
  const isFreePlay = scene === undefined
  const getsDecision = ({ node }: Call): boolean => isFreePlay && decisionToTell(record, node, at) !== undefined

  return calls.filter((call) => call.at <= at && (isCurrent(call) || getsDecision(call))).slice(-clientsMax)
}

/** Whether a request only gave a member its input. Such a request is acknowledged at once, and has no result. */
function isMereInput({ at: startedAt, ended }: Call): boolean {
  return ended !== undefined && ended.at <= startedAt && ended.how === 'ok' && ended.told === undefined
}

/** The CSS class and the last line of a client's card. `decision` is the result of `decisionToTell`. */
export function outcomeOf(
  { ended }: Call,
  at: number,
  decision: string | undefined,
): readonly [status: string, text: string] {
  // A request that was acknowledged still waits while its member has not decided.
  const awaitsDecision = ended?.how === 'ok' && decision === ''
  if (ended === undefined || ended.at > at || awaitsDecision) return ['is-open', 'waiting']

  if (ended.how !== 'ok')
    return ['is-failed', { rejected: 'rejected', unknown: 'no reply', unsent: 'not sent' }[ended.how]]

  // `told` is the result of a read. A stale read has missed a confirmed write, so it is shown as a failure.
  return [ended.isStale === true ? 'is-failed' : 'is-ok', `told: ${decision ?? ended.told ?? 'ok'}`]
}
