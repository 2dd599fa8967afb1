import type { NodeId, TimerName } from '../../../core/index.ts'
import type { RepeatedEvents } from '../../../explorer/index.ts'

// A small language for the "beginnings" of model checker searches: scripted events that run before the search starts.
// The model checker describes each event in a line of text, such as `a: the timer election fires`, and a step selects
// an event by substrings of that line. For example, `[fires('a'), exchange('a', 'b')]` fires the election timer of node
// a, and then delivers all messages between nodes a and b.

/** Substrings that identify an event. */
export type Words = readonly string[]

/**
 * `Words` run the one event that they identify. `RepeatedEvents` have the form `{ each, except }`: they keep running
 * events that match `each` and nothing in `except`, until none is left.
 */
export type Step = Words | RepeatedEvents

/** A fixed prefix of events, which lets a search start close to a distant state. */
export interface Beginning {
  /** Describes the state that the events lead to. */
  readonly what: string
  readonly events: readonly Step[]
  /** Events that the search leaves out, to stay small. */
  readonly excluded?: readonly Words[]
}

/** Selects the event in which a node's timer fires. */
export function fires(node: NodeId, timer: TimerName = 'election'): Words {
  return [`${node}: the timer ${timer} fires`]
}

/** Selects the delivery of a message of this type. `more` are further substrings of its description. */
export function receives(node: NodeId, type: string, from: NodeId, ...more: Words): Words {
  return [`${node} receives `, `"type":"${type}"`, `from ${from}`, ...more]
}

/** Selects a client's or an administrator's request to a node, such as "propose 1". */
export function asked(node: NodeId, what: string): Words {
  return [`${node} is asked to ${what}`]
}

/** Delivers all messages between these nodes, and the responses to them, until none has an effect. */
export function exchange(...nodes: readonly NodeId[]): Step {
  // A model has at most five nodes, with these names.
  const others = ['a', 'b', 'c', 'd', 'e'].filter((id) => !nodes.includes(id))
  // Repeat every delivery, except those to or from another node.
  return { each: [' receives '], except: others.flatMap((id) => [[`${id} receives `], [`from ${id}`]]) }
}

/** Loses all messages in flight. */
export const loseAll: Step = { each: [' is lost'] }

/** Loses all messages in flight, except those of this type from one node to another. */
export function loseAllBut(type: string, from: NodeId, to: NodeId): Step {
  return { each: [' is lost'], except: [[`"type":"${type}"`, `from ${from} to ${to} `]] }
}

export function crashes(node: NodeId): Words {
  return [`${node} crashes`]
}

export function starts(node: NodeId): Words {
  return [`${node} starts`]
}

// The following selections are mostly used for `Beginning.excluded`.

/** The deliveries between a node and each of the others, in both directions. */
export function links(node: NodeId, ...others: readonly NodeId[]): Words[] {
  return others.flatMap((other) => [
    [`${node} receives `, `from ${other}`],
    [`${other} receives `, `from ${node}`],
  ])
}

/** The timeouts of this timer, on any node. */
export function timeouts(timer: TimerName): Words {
  return [`the timer ${timer} fires`]
}

/** All deliveries, timeouts and requests at a node. Excluding them from a search makes the node act as failed. */
export function silent(node: NodeId): Words[] {
  return [[`${node} receives `], [`${node}: the timer`], [`${node} is asked`]]
}

/** The timeouts that would start further elections or rounds of heartbeats. */
export const noElections: readonly Words[] = [timeouts('election'), timeouts('lease'), timeouts('heartbeat')]

/** The event in which a damaged node restarts without its newest records. */
export function losesNewest(node: NodeId, records: number): Words {
  return [`${node} restarts without its newest ${records} records`]
}
