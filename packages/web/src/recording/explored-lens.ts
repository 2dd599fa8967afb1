import type { NodeId } from 'synod/internal/core'
import type { Exploration, SceneNode, Shows, Space } from 'synod/internal/explorer'
import type { Lens, Look } from './lens.ts'
import type { Meaning, Message } from './message.ts'
import type { Scheduler } from './scheduler.ts'

/** Tells `ExploredRecording` how to show a model checker path: through the protocol's lens, or a generic one. */
export interface ExploredLens {
  readonly lens: Lens<SceneNode>
  /** Labels a message of the model, which is a plain value and not an encoded frame. */
  readonly say: (message: unknown) => Meaning
  /** The lens reports no events of its own, so every step is a key event. */
  readonly isPlain?: boolean
  /** For a model whose scenes lack rounds and messages: derives them from the text of each step. */
  readonly interpreter?: (exploration: Exploration) => (text: string, nodes: readonly SceneNode[]) => Interpreted
  /** For a model of an adversary that plans ahead. */
  readonly scheduler?: (space: Space & Shows, exploration: Exploration) => Scheduler
}

/** The members after a step, and the messages that arrived in it. */
export interface Interpreted {
  readonly nodes: readonly SceneNode[]
  readonly arrived: readonly Omit<Message, 'sent' | 'arrives' | 'isMissed'>[]
}

/**
 * Shows a model through the lens of its protocol. A model's members have the same state as the protocol's class, which
 * is why the casts are safe. They lack only the simulator's list of decisions, so an empty one is added.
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
