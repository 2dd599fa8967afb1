import type { NodeId } from 'synod/internal/core'
import { writeExploration, type Exploration } from 'synod/internal/explorer'
import { withTape, type Tape, type TapedMessage, type TapedNode } from './tape-format.ts'
import { nodeText, type VisibleNode } from './tape.ts'

/**
 * Records a run whose time is counted in steps instead of milliseconds, such as an exercise's script or a model
 * checker's counterexample. The recording (a `Tape`) goes into a replay file, from which the playground can show the
 * run without the protocol's code.
 *
 * For each step, call `step`, and then `node` and `sent` for its effects. Call `file` at the end. The current time is
 * the number of steps so far, so whatever is recorded before the first step happens at time 0.
 */
export class StepTape {
  private readonly protocolName: string
  private readonly steps: string[] = []
  private readonly changes: Tape['changes'][number][] = []
  private readonly messages: TapedMessage[] = []
  /** Each node's last recorded state as JSON, or undefined if the node is down. */
  private readonly lastStateJson = new Map<NodeId, string | undefined>()

  constructor(protocolName: string) {
    this.protocolName = protocolName
  }

  /** Begins the next step. The playground shows its text. */
  step(text: string): void {
    this.steps.push(text)
  }

  /** Records a node's state, unless it is the same as the last time. Pass undefined for a node that is down. */
  node(id: NodeId, node: VisibleNode | undefined): void {
    const text = node && nodeText(node)
    if (this.lastStateJson.has(id) && this.lastStateJson.get(id) === text) return

    this.lastStateJson.set(id, text)
    const at = this.steps.length
    this.changes.push(text === undefined ? { at, id } : { at, id, node: JSON.parse(text) as TapedNode })
  }

  /** Records a message. Call the returned function in each step that delivers it. */
  sent(from: NodeId, to: NodeId, content: unknown): () => void {
    const message = { from, to, sent: this.steps.length, content: structuredClone(content ?? null) }
    const index = this.messages.length
    this.messages.push(message)

    return () => {
      // On the tape, a message has only one time of arrival. So the first delivery replaces the message that was
      // recorded above, and each further delivery is added as a separate message.
      const delivered = { ...message, arrives: this.steps.length }
      const isFirstDelivery = this.messages[index] === message
      if (isFirstDelivery) this.messages[index] = delivered
      else this.messages.push(delivered)
    }
  }

  /**
   * Returns the text of a replay file with the recording. `found` has the name of the `property` that the run is about,
   * and the `text` that describes its violation. `isViolated` says whether the last step really violates it.
   *
   * The file has the model checker's format. For a counterexample, `found` also supplies the bounds and the path. A
   * script has neither, so they stay empty, and its file can be viewed but not replayed.
   */
  file(found: Pick<Exploration, 'property' | 'text'> & Partial<Exploration>, isViolated = true): string {
    const { steps, changes } = this
    const end = steps.length
    // A violation has a time (`at`) and an event number. Here both are the number of the last step.
    const violation = isViolated ? { at: end, event: end, invariant: found.property, message: found.text } : undefined
    const messages = this.messages.toSorted((a, b) => a.sent - b.sent)

    const text = writeExploration({ model: this.protocolName, bounds: {}, start: 0, path: [], ...found })
    // `trace` is the hash of a run in the simulator, which this is not.
    return withTape(text, { trace: '', violation, end, steps, changes, messages })
  }
}
