import { present } from '../../core/index.ts'
import { decides, type FlpSpace } from './flp-model.ts'

// The configurations of a model of Paxos, for the impossibility proof by Fischer, Lynch and Paterson (FLP). An event
// leads from one configuration to the next. It is a number that stands for the delivery of a message or the firing of a
// timer.

/** The state of the whole system (all participants and all messages in flight), encoded by the model checker. */
export type Configuration = Int32Array

/** A possible event, and the configuration after it. */
export interface Next {
  readonly event: number
  readonly after: Configuration
}

/** Moves between the configurations of the model, and tells what has been decided in each. */
export class Configurations {
  /** The model's state space, which enumerates events and evaluates the model's properties. */
  readonly space: FlpSpace
  /** `space.judge` reports properties as a bit mask. These are the bits of "0 is decided" and of "1 is decided". */
  private readonly decisionBits: readonly [number, number]

  constructor(space: FlpSpace) {
    this.space = space
    const bit = (name: string): number => 1 << space.properties.findIndex((property) => property.name === name)
    this.decisionBits = [bit(decides['0']), bit(decides['1'])]
  }

  /** Returns the initial configuration. */
  initial(): Configuration {
    // The space passes each initial state to a callback, in a buffer that it reuses. Keep a copy of the first.
    let start: Configuration | undefined
    this.space.starts((state) => {
      start ??= state.slice()
    })
    return present(start, 'a space has an initial state')
  }

  /** Returns all events that are possible in a configuration. */
  successors(from: Configuration): Next[] {
    // The space's encoding grows as it meets new states, so an older configuration may need padding with zeros.
    const padded = new Int32Array(Math.max(this.space.width, from.length))
    padded.set(from)

    const all: Next[] = []
    this.space.successors(padded, (next, event) => {
      all.push({ event, after: next.slice() })
    })
    return all
  }

  /** Returns the configuration after an event, or undefined if the event is not possible. */
  apply(from: Configuration, event: number): Configuration | undefined {
    return this.successors(from).find((next) => next.event === event)?.after
  }

  /** Returns the value that has been decided in a configuration, if any. */
  decided(configuration: Configuration): '0' | '1' | undefined {
    const [zeroBit, oneBit] = this.decisionBits
    const bits = this.space.judge(configuration, zeroBit | oneBit)
    if (bits === 0) return undefined
    return (bits & zeroBit) === 0 ? '1' : '0'
  }
}

/** Whether an event delivers a message. The lowest two bits of an event's number give its kind, and 0 is a delivery. */
export function isDelivery(event: number): boolean {
  return (event & 3) === 0
}
