import type { NodeId, TimerName } from '../../core/index.ts'
import type { RepeatedEvents } from '../../explorer/index.ts'

/** Substrings that identify an event. */
export type Words = readonly string[]

export type Step = Words | RepeatedEvents

/** A fixed prefix of events, which lets a search start close to a distant state. */
export interface Beginning {
  readonly what: string
  readonly events: readonly Step[]
  /** Events that the search leaves out, to stay small. */
  readonly excluded?: readonly Words[]
}

export function fires(node: NodeId, timer: TimerName = 'election'): Words {
  return [`${node}: the timer ${timer} fires`]
}

export function receives(node: NodeId, type: string, from: NodeId, ...more: Words): Words {
  return [`${node} receives `, `"type":"${type}"`, `from ${from}`, ...more]
}

export function asked(node: NodeId, what: string): Words {
  return [`${node} is asked to ${what}`]
}

/** Delivers all messages between these nodes, and the responses to them, until none has an effect. */
export function exchange(...nodes: readonly NodeId[]): Step {
  const others = ['a', 'b', 'c', 'd', 'e'].filter((id) => !nodes.includes(id))
  return { each: [' receives '], except: others.flatMap((id) => [[`${id} receives `], [`from ${id}`]]) }
}

/** Loses all messages in flight. */
export const loseAll: Step = { each: [' is lost'] }
