import type { NodeId } from 'synod/internal/core'
import { writeExploration, type Exploration } from 'synod/internal/explorer'
import { withTape, type Tape, type TapedMessage, type TapedNode } from './tape-format.ts'
import { nodeText, type VisibleNode } from './tape.ts'

/**
 * Records a run whose time is counted in steps, such as an exercise's script or a counterexample. The result is a
 * `Tape`, the recording in a replay file, from which the playground shows the run without the protocol's code.
 */
export class StepTape {
  private readonly name: string
  private readonly steps: string[] = []
  private readonly changes: Tape['changes'][number][] = []
  private readonly messages: TapedMessage[] = []
  /** Each node's last recorded state as JSON, or undefined if the node is down. */
  private readonly latest = new Map<NodeId, string | undefined>()

  /** `name` is the protocol's. */
  constructor(name: string) {
    this.name = name
  }

  /** Begins the next step. The playground shows its text. */
  step(text: string): void {
    this.steps.push(text)
  }

  /** Copies a node's state, if it has changed. Pass undefined for a node that is down. */
  node(id: NodeId, node: VisibleNode | undefined): void {
    const text = node && nodeText(node)
    if (this.latest.has(id) && this.latest.get(id) === text) return

    this.latest.set(id, text)
    const at = this.steps.length
    this.changes.push(text === undefined ? { at, id } : { at, id, node: JSON.parse(text) as TapedNode })
  }

  /** Records a message. Call the returned function in each step that delivers it. */
  sent(from: NodeId, to: NodeId, content: unknown): () => void {
    const message = { from, to, sent: this.steps.length, content: structuredClone(content ?? null) }
    const index = this.messages.length
    this.messages.push(message)

    return () => {
      // The first delivery completes the recorded message. A duplicate is recorded as another one.
      const delivered = { ...message, arrives: this.steps.length }
      if (this.messages[index] === message) this.messages[index] = delivered
      else this.messages.push(delivered)
    }
  }

  /**
   * Returns the text of a replay file with the recording. `found` names the property that the run is about, and
   * `isViolated` says whether the last step violates it. A script has no bounds and no path, so its file can only be
   * viewed, and not replayed.
   */
  file(found: Pick<Exploration, 'property' | 'text'> & Partial<Exploration>, isViolated = true): string {
    const { steps, changes } = this
    const end = steps.length
    const violation = isViolated ? { at: end, event: end, invariant: found.property, message: found.text } : undefined
    const messages = this.messages.toSorted((a, b) => a.sent - b.sent)

    const text = writeExploration({ model: this.name, bounds: {}, start: 0, path: [], ...found })
    return withTape(text, { trace: '', violation, end, steps, changes, messages })
  }
}
