import { AssertionFailed, notPromise, violationOf, type NodeId } from '../../core/index.ts'
import { copy } from '../encoding.ts'
import { DiskModel, diskOf, type DiskOf } from './disk-model.ts'
import type { ImageOf, NodeEvent, Outcome, Outgoing, Up } from './image.ts'
import { advanceToNextCombination, Recorder, type Choice } from './recorder.ts'
import type { SituationNode } from './system-properties.ts'
import type { DurableOf, EnvironmentOf, MessageOf, Participant, StateOf, System } from './system.ts'

type OutcomeOf<P extends Participant> = Outcome<StateOf<P>, MessageOf<P>, DurableOf<P>>

/** The name under which a failed assertion in a handler is reported. */
export const failedAssertion = 'assertions'

/**
 * Runs one node's protocol code for the model checker. It takes an _image_ (the node's state, timers and disk, as
 * immutable data) and an event, and returns the possible _outcomes_: the next image, with what the node has sent and
 * reported.
 *
 * One protocol instance serves all images. Each run assigns it a copy of the image's state and calls the handler, in an
 * environment that only records what the handler asks for.
 *
 * These fields of an image describe its disk:
 *
 * - `durable` is the state that a restart would rebuild from the synced records.
 * - `unsynced` lists the records that a crash may still lose, and `held` the messages that wait for their sync.
 * - `beforeDamage` is set once the disk has lost synced records. It is the value that `durable` had until then.
 *
 * The `System` is the model: it creates the protocol, and has the properties to check and the bounds of the search.
 */
export class HandlerRunner<P extends Participant, Env extends EnvironmentOf<P>, History> {
  private readonly system: System<P, Env, History>
  private readonly self: NodeId
  private readonly environment: Recorder<P>
  private readonly protocol: P
  private readonly disks: DiskModel<P>
  /** How many times a handler has run. */
  runs = 0

  constructor(system: System<P, Env, History>, self: NodeId) {
    this.system = system
    this.self = self
    this.environment = new Recorder<P>(self, ['decide', ...(system.abilities ?? [])])
    // A protocol's environment (`Env`) may have extra methods, whose names the model lists in `abilities`. The recorder
    // adds those at run time, so the compiler cannot verify that it has them all.
    const environment: EnvironmentOf<P> = this.environment
    this.protocol = system.make(environment as Env, self)
    this.disks = new DiskModel(this.protocol, system)
  }

  /** The image of a node before its first start. */
  neverStarted(): ImageOf<P> {
    return { phase: 'down', ...this.disks.initial(this.self) }
  }

  /**
   * The results of an event: one for each combination of its random choices. The list is empty if the event cannot
   * happen: a node that is down can only restart, and one that has violated a property (`failed`) does nothing more.
   */
  outcomes(image: ImageOf<P>, event: NodeEvent<MessageOf<P>>): OutcomeOf<P>[] {
    if (image.phase === 'failed') return []
    if (event.type === 'restart') return this.runAllChoices(this.bootedFrom(diskOf(image)), event)

    if (image.phase === 'down') return []
    if (event.type === 'crash') return this.crashOutcomes(image)
    // With `damage`, the node goes down, loses records, and restarts, all in one event.
    if (event.type === 'damage') return this.runAllChoices(this.bootedFrom(this.disks.damaged(image, event)), event)
    if (event.type === 'sync') return [this.checkStep(image, { ...this.synced(image), outputs: [] }, event)]

    // What remains is a delivery, a timeout or an input, each of which calls a handler.
    return this.runAllChoices(image, event)
  }

  /** The node as properties see it. A node that is not up shows the state that it would restart with. */
  view(image: ImageOf<P>): SituationNode<StateOf<P>> {
    const up = image.phase === 'up'
    const { durable, beforeDamage } = image
    const view = { id: this.self, up, state: up ? image.state : durable, durable }
    return beforeDamage === undefined ? view : { ...view, beforeDamage }
  }

  /** The image of a node just before its `start` handler runs. */
  private bootedFrom(disk: DiskOf<P>): Up<P> {
    return { ...disk, phase: 'up', state: disk.durable, timers: [], unsynced: [], held: [] }
  }

  /** The image after a sync, and the messages that were waiting for it. */
  private synced(image: Up<P>): { image: Up<P>; sends: readonly Outgoing<MessageOf<P>>[] } {
    const disk = this.disks.written(image, image.unsynced)
    return { image: { ...image, ...disk, unsynced: [], held: [] }, sends: image.held }
  }

  private crashOutcomes(image: Up<P>): OutcomeOf<P>[] {
    const disks = this.disks.afterCrash(image, image.unsynced)
    return disks.map((disk) => ({ image: { ...disk, phase: 'down' }, sends: [], outputs: [] }))
  }

  /**
   * Runs the handler once for each combination of its random choices. Which choices a handler makes is known only after
   * it has run, so `advanceToNextCombination` changes the last run's choices in place, like an odometer. A handler that
   * tosses two coins runs with (0, 0), (0, 1), (1, 0) and (1, 1).
   */
  private runAllChoices(image: Up<P>, event: NodeEvent<MessageOf<P>>): OutcomeOf<P>[] {
    const outcomes: OutcomeOf<P>[] = []
    let choices: Choice[] = []
    do {
      outcomes.push(this.run(image, event, choices))
      choices = this.environment.choices
    } while (advanceToNextCombination(choices))
    return outcomes
  }

  /** Runs the handler once. Its first random choices follow `choices`, and any further ones take alternative 0. */
  private run(image: Up<P>, event: NodeEvent<MessageOf<P>>, choices: readonly Choice[]): OutcomeOf<P> {
    const { protocol, environment } = this
    this.runs++
    protocol.state = copy(image.state)
    environment.begin(image, choices)

    try {
      this.callHandler(event)
    } catch (error) {
      if (!(error instanceof AssertionFailed)) throw error
      return this.failed(failedAssertion, error.message, image)
    }

    const after: Up<P> = { ...image, ...environment.pendingEffects(), state: protocol.state }
    // With `sync: 'at once'`, the new records become durable within this event, which releases the held messages.
    const settled = this.system.sync === 'at once' ? this.synced(after) : { image: after, sends: [] }
    const sends = [...environment.sent, ...settled.sends]
    const outcome = { image: settled.image, sends, outputs: environment.outputs }
    return this.checkStep(image, outcome, event)
  }

  /**
   * Checks the _step properties_, which compare the node before and after an event. Returns `outcome` if they all hold,
   * and otherwise an outcome in which the node has failed.
   */
  private checkStep(image: Up<P>, outcome: OutcomeOf<P>, event: NodeEvent<MessageOf<P>>): OutcomeOf<P> {
    // For a restart, `image` is the freshly booted node. The properties must see that it was down before.
    const wasUp = event.type !== 'restart' && event.type !== 'damage'
    const before = { ...this.view(image), up: wasUp }
    const after = this.view(outcome.image)

    for (const { name, broken } of this.system.steps ?? []) {
      const text = violationOf(broken(before, after), 'the step property', name)
      if (text !== undefined) return this.failed(name, text, image)
    }
    return outcome
  }

  /** A handler must be synchronous, so `notPromise` throws if it returns a promise. */
  private callHandler(event: NodeEvent<MessageOf<P>>): void {
    const { protocol } = this
    switch (event.type) {
      case 'deliver':
        notPromise(protocol.receive(event.message, event.from), 'the handler', 'receive')
        break
      case 'timeout':
        this.environment.clearTimer(event.timer)
        notPromise(protocol.timeout(event.timer), 'the handler', 'timeout')
        break
      case 'input': {
        const input = this.system.bounds?.inputs?.[event.input]
        if (input !== undefined) notPromise(input.call(protocol), 'the input', input.name)
        break
      }
      case 'restart':
      case 'damage':
        notPromise(protocol.start(), 'the handler', 'start')
        break
      // These two involve only the disk, and have no handler.
      case 'sync':
      case 'crash':
        break
    }
  }

  /** The outcome in which the node has violated this property. */
  private failed(property: string, text: string, image: Up<P>): OutcomeOf<P> {
    const failure = { phase: 'failed', property, text: `${this.self}: ${text}` } as const
    return { image: { ...diskOf(image), ...failure }, sends: [], outputs: [] }
  }
}
