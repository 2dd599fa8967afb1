import type { Recorded } from '../recording/recording.ts'
import { timeOf } from '../recording/sorted.ts'

/** The times at which something visible happens, in order: messages, client requests and events. */
export function momentsOf({ messages, calls, story }: Recorded): readonly number[] {
  const moments = story.map(timeOf)
  for (const { kind, sent, arrives = sent } of messages)
    if (kind !== 'beat' && kind !== 'other') moments.push(sent, arrives)
  for (const { at, ended } of calls) moments.push(at, ended?.at ?? at)
  return moments.toSorted((a, b) => a - b)
}

/** The times of the key events. */
export function keyEventTimes({ story }: Recorded): readonly number[] {
  return story.filter(({ isKeyEvent }) => isKeyEvent === true).map(timeOf)
}
