// Describes the events of an `ActorSpace`. An event's ID packs its kind and its _subject_. The subject of a local
// event, such as a timeout, is the ID of that event. For any other kind, it is the ID of a message (an _envelope_).

import type { NodeId } from '../../core/index.ts'
import { encode } from '../encoding.ts'
import { eventKind, kindOf, subjectOf } from './event-ids.ts'
import type { LostRecords, NodeEvent } from './image.ts'
import type { Envelope, EnvironmentOf, Participant } from './system.ts'
import type { Transitions } from './transitions.ts'

/** The client calls of `Bounds.inputs`. */
type NamedInputs = readonly { readonly name: string }[]

/** Returns an event's text. Replay files identify events by these texts, so they must not change. */
export function describeEvent<P extends Participant, Env extends EnvironmentOf<P>, History>(
  event: number,
  transitions: Transitions<P, Env, History>,
  inputs: NamedInputs = [],
): string {
  const kind = kindOf(event)
  if (kind === eventKind.local) {
    const local = transitions.localEvent(subjectOf(event))
    return describeLocalEvent(transitions.nodeAt(local.slot), local.event, inputs)
  }

  const envelope = transitions.envelopes.value(subjectOf(event))
  if (kind === eventKind.loss) return `${encode(envelope.message)} from ${envelope.from} to ${envelope.to} is lost`
  if (kind === eventKind.duplicate) return `${describeDelivery(envelope)}, and not for the last time`
  return describeDelivery(envelope)
}

function describeDelivery({ from, to, message }: Envelope<unknown>): string {
  return `${to} receives ${encode(message)} from ${from}`
}

function describeLocalEvent(node: NodeId, event: NodeEvent<unknown>, inputs: NamedInputs): string {
  switch (event.type) {
    case 'timeout':
      return `${node}: the timer ${event.timer} fires`
    case 'input':
      return `${node} is asked to ${inputs[event.input]?.name ?? ''}`
    case 'sync':
      return `${node}: what was written is durable`
    case 'crash':
      return `${node} crashes`
    case 'restart':
      return `${node} starts`
    case 'damage':
      return `${node} restarts without ${describeLostRecords(event)}`
    // A Byzantine node's message is never in flight, so its delivery is a local event.
    case 'deliver':
      return describeDelivery({ from: event.from, to: node, message: event.message })
  }
}

function describeLostRecords({ count, later }: LostRecords): string {
  return later === 0 ? `its newest ${count} records` : `the ${count} records before its newest ${later}`
}

/** What a delivery, a loss or a duplication does with its message. */
export function fateOfMessage(event: number): 'delivered' | 'lost' | 'doubled' {
  const kind = kindOf(event)
  if (kind === eventKind.loss) return 'lost'
  return kind === eventKind.duplicate ? 'doubled' : 'delivered'
}
