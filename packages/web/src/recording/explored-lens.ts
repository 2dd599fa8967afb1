// The playground can show a path that the model checker has found: a sequence of steps through a model of a protocol.
// A lens is the object that translates a protocol's states and messages for the page. This file defines the additions
// that a lens needs to show such a path. A `SceneNode` is one member of the model, with its state after some step.

import type { NodeId } from 'synod/internal/core'
import type { Exploration, SceneNode, Shows, Space } from 'synod/internal/explorer'
import type { Lens, Look } from './lens.ts'
import type { Meaning, Message } from './message.ts'
import type { Scheduler } from './scheduler.ts'

/** Tells the page how to show the paths of one model. */
export interface ExploredLens {
  readonly lens: Lens<SceneNode>
  /** Labels a message. `lens.read` cannot do that, because it expects bytes, and a model's messages are objects. */
  readonly say: (message: unknown) => Meaning
  /** True if `lens` writes no sentences of its own. The page then gives every step of the path a headline. */
  readonly isPlain?: boolean
  /**
   * Some models do not keep rounds and messages in their state. For such a model, this creates a function that
   * recovers them from the description of each step.
   */
  readonly interpreter?: (exploration: Exploration) => StepInterpreter
  /** If an adversary chooses the steps, this creates the object that explains its choices. `space` is the model. */
  readonly scheduler?: (space: Space & Shows, exploration: Exploration) => Scheduler
}

/** Receives the description of a step, such as `round 2: c hears 1 (signed a b)`, and the members after that step. */
type StepInterpreter = (text: string, nodes: readonly SceneNode[]) => Interpreted

/** What an interpreter has recovered from one step. */
export interface Interpreted {
  /** The members after the step, with any details that the interpreter has added. */
  readonly nodes: readonly SceneNode[]
  /** The messages that arrived in the step. The recording fills in their times. */
  readonly arrived: readonly Omit<Message, 'sent' | 'arrives' | 'isMissed'>[]
}

/**
 * Reuses the lens of a simulated protocol for the model of that protocol. `say` labels the protocol's messages.
 *
 * The casts are safe because a model has the same states and messages as the protocol itself. The one difference is
 * that a simulated member also has `decided`, the simulator's list of its decisions. An empty list stands in for it.
 */
export function exploredBy<Node, Shown extends Look>(
  lens: Lens<Node, Shown>,
  say: (message: never) => Meaning,
): ExploredLens {
  const look = (node: SceneNode, members: readonly NodeId[]): Look =>
    lens.look({ ...node, decided: [] } as unknown as Node, members)
  return {
    lens: { ...(lens as unknown as Lens<SceneNode>), look },
    say: (message) => say(message as never),
  }
}
