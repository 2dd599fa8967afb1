import { encode } from '../encoding.ts'
import { permutations } from '../symmetry.ts'
import { HandlerRunner } from './handler-runner.ts'
import type { ImageOf, NodeEvent, Outcome } from './image.ts'
import { Names, NamesMatter, outcomesText } from './names.ts'
import type { SituationNode } from './system-properties.ts'
import type { DurableOf, EnvironmentOf, MessageOf, Participant, StateOf, System } from './system.ts'

/**
 * Runs the protocol's code for each node of a system. A _slot_ is a node's index in `System.nodes`, and an _image_ is
 * its memory, timers and disk.
 *
 * Symmetry reduction skips the states that differ from a visited one only in node names, on the assumption that they
 * behave alike. This class checks the assumption. For example, when a handles a message from b, it also lets b handle
 * that message from a, with the two names swapped throughout. It throws `NamesMatter` unless the results correspond.
 */
export class NodeRunners<P extends Participant, Env extends EnvironmentOf<P>, History> {
  /** For symmetry reduction, every permutation of the node names except the identity. Otherwise empty. */
  readonly renamings: readonly Names[]
  private readonly system: System<P, Env, History>
  private readonly runners: readonly HandlerRunner<P, Env, History>[]

  constructor(system: System<P, Env, History>) {
    this.system = system
    // The first permutation is the identity.
    const orders = system.symmetric === true ? permutations(system.nodes.length).slice(1) : []
    this.renamings = orders.map((order) => new Names(system.nodes, order, system.sets ?? []))
    this.runners = system.nodes.map((self) => new HandlerRunner(system, self))
  }

  /** The number of handler runs so far, on all nodes. */
  get runs(): number {
    return this.runners.reduce((sum, { runs }) => sum + runs, 0)
  }

  /** The image of a node before its first start. */
  neverStarted(slot: number): ImageOf<P> {
    const image = this.runner(slot).neverStarted()

    // With a and b swapped, a's first image must become b's. `names.slot` and `names.image` apply the swap to a slot
    // and to an image, and `encode` gives equal values the same text.
    for (const names of this.renamings) {
      const otherImage = this.runner(names.slot(slot)).neverStarted()
      if (encode(names.image(image)) === encode(otherImage)) continue
      throw new NamesMatter(`symmetry cannot be used: ${this.system.nodes[slot]}'s initial state depends on node names`)
    }
    return image
  }

  /** The results of an event at a node: one for each combination of the handler's random choices. */
  outcomes(
    slot: number,
    image: ImageOf<P>,
    event: NodeEvent<MessageOf<P>>,
  ): Outcome<StateOf<P>, MessageOf<P>, DurableOf<P>>[] {
    const outcomes = this.runner(slot).outcomes(image, event)

    // Renaming first and then running the handler must give the same as running it first and then renaming. The second
    // argument of `outcomesText` renames the outcomes before they are turned into text.
    for (const names of this.renamings) {
      const renamedOutcomes = this.runner(names.slot(slot)).outcomes(names.image(image), names.rename(event))
      if (outcomesText(renamedOutcomes) === outcomesText(outcomes, names)) continue
      throw new NamesMatter(
        `symmetry cannot be used: ${this.system.nodes[slot]}'s handling of ${encode(event)} depends on node names. If a field holds a sorted list of nodes, add it to \`sets\`.`,
      )
    }
    return outcomes
  }

  /** The node as properties see it. */
  view(slot: number, image: ImageOf<P>): SituationNode<StateOf<P>> {
    return this.runner(slot).view(image)
  }

  private runner(slot: number): HandlerRunner<P, Env, History> {
    const runner = this.runners[slot]
    if (runner === undefined) throw new RangeError(`there is no node ${slot}`)
    return runner
  }
}
