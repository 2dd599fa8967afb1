import type { NodeId } from '../core/index.ts'
import type { Envelope } from './actors/system.ts'

/** A system state as plain data, for programs that display a run. */
export interface Scene {
  readonly nodes: readonly SceneNode[]
  /** The messages in flight. Copies of one message are represented by the same object, so `===` compares them. */
  readonly messages: readonly Envelope<unknown>[]
  /** The value of the system's `history`, if it has one. */
  readonly history?: unknown
}

/** One node of a `Scene`. */
export interface SceneNode {
  readonly id: NodeId
  readonly up: boolean
  readonly state: unknown
  /** The state that would survive a power failure. */
  readonly durable: unknown
}

/** An event as plain data, for programs that display a run. */
export interface Happening {
  /** Describes the event, as `eventText` does. */
  readonly text: string
  /** The message that the event affects, and how. Undefined if it is not a network event. */
  readonly delivery?: { readonly envelope: Envelope<unknown>; readonly fate: 'delivered' | 'doubled' | 'lost' }
}

/** A model checker's state space that can decode its states and events, which it keeps as integers, for display. */
export interface Shows {
  scene(state: Int32Array): Scene
  happening(event: number): Happening
}
