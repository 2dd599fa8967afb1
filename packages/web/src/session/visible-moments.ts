import type { MessageKind } from '../recording/message.ts'
import type { Recorded } from '../recording/recording.ts'
import { timeOf } from '../recording/sorted.ts'

// Finds the moments of a recorded run at which the student can see something happen. The playground's player steps
// from one such moment to the next, and hurries through the quiet periods between them. A run's story is the list of
// events that the page narrates, and a key event is one that gets a headline.

/** `isQuiet` runs in every animation frame, so it examines only this many of the latest messages. */
const quietCheckMessages = 500
/** The same limit for events. */
const quietCheckEvents = 20

/** Whether nothing but heartbeats and housekeeping happens in a period. Only the latest messages and events count. */
export function isQuiet({ messages, story, typicalLatency }: Recorded, from: number, to: number): boolean {
  const hasTraffic = messages.slice(-quietCheckMessages).some(({ kind, sent, arrives = sent }) => {
    return isEyeCatching(kind) && sent < to && arrives > from
  })
  if (hasTraffic) return false

  // An event shortly before the period counts too, so that playback does not speed up right after it.
  return !story.slice(-quietCheckEvents).some(({ at }) => at > from - typicalLatency && at < to)
}

/** False for heartbeats (`beat`) and housekeeping (`other`), which go on all the time. */
function isEyeCatching(kind: MessageKind): boolean {
  return kind !== 'beat' && kind !== 'other'
}

/** The times at which something visible happens, in order: messages, client requests and events. */
export function visibleMoments({ messages, calls, story }: Recorded): readonly number[] {
  const moments = story.map(timeOf)
  for (const { kind, sent, arrives = sent } of messages) if (isEyeCatching(kind)) moments.push(sent, arrives)
  for (const { at, ended } of calls) moments.push(at, ended?.at ?? at)
  return moments.toSorted((a, b) => a - b)
}

/** The times of the key events. */
export function keyEventTimes({ story }: Recorded): readonly number[] {
  return story.filter(({ isKeyEvent }) => isKeyEvent === true).map(timeOf)
}
