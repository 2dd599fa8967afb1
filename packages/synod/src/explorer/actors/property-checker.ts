import { notPromise, present, violationOf } from '../../core/index.ts'
import type { Interner } from '../interner.ts'
import { checkPropertyCount, type Property } from '../space.ts'
import { NamesMatter, type Names } from './names.ts'
import { failedAssertion } from './handler-runner.ts'
import { SituationCache } from './situation-cache.ts'
import { SituationDecoder } from './situation-decoder.ts'
import type { SystemProperty } from './system-properties.ts'
import type { Envelope, EnvironmentOf, MessageOf, Participant, StateOf, System } from './system.ts'
import type { Transitions } from './transitions.ts'

/**
 * One of the user's properties. It is an object with one of these functions, which differ in what they read:
 *
 * - `brokenHistory` reads the history, which is what the system has recorded of the nodes' outputs.
 * - `sent` reads one message in flight.
 * - `broken`, `seen` and `holds` read the nodes together with the history. They belong to the kinds `always`,
 *   `sometimes` and `eventually`, in that order.
 *
 * `broken` and `brokenHistory` return the text of a violation, or undefined. The others return a boolean.
 */
type UserProperty<P extends Participant, History> = SystemProperty<StateOf<P>, MessageOf<P>, History>

/**
 * Checks the states of an `ActorSpace` against its properties. Most properties read only the _situation_, which is the
 * nodes and the history without the messages in flight. Each situation is checked once, however many states contain it.
 *
 * A state is an array of IDs: one for the state of each node, and then one for the history. `transitions` has the node
 * state for an ID, and `decoder` turns the IDs into the objects that the user's properties read.
 *
 * An `always` property must hold in every state, so the search looks for a state that violates it. For any other
 * property, it looks for a state that satisfies it. Such a state _decides_ the property, and until one is found, the
 * property is _open_. Sets of properties are bit masks, in which bit i stands for `properties[i]`. For example, if
 * `open` is 0b110 and `check` returns 0b100, the state decides property 2, and property 1 stays open.
 *
 * With symmetry reduction, the search treats states as equal if they differ only in the nodes' names. That is valid
 * only if no property depends on those names. So each property is evaluated again under each _renaming_ (the type
 * `Names`), which permutes the nodes' names. Wherever a renaming is optional, undefined keeps the original names.
 */
export class PropertyChecker<P extends Participant, Env extends EnvironmentOf<P>, History> {
  /** The built-in properties, followed by the user's. */
  readonly properties: readonly Property[]
  private readonly userProperties: readonly UserProperty<P, History>[]
  /**
   * The names of the built-in properties: the protocol's assertions, and the system's checks of single steps. They are
   * checked while a node handles an event, and a violation leaves that node in the phase `failed`.
   */
  private readonly builtInNames: readonly string[]
  private readonly transitions: Transitions<P, Env, History>
  private readonly decoder: SituationDecoder<P, Env, History>
  private readonly situationCache: SituationCache
  /** A cache: for the ID of each history, the mask of the properties that it decides. */
  private readonly decidedByHistory: number[] = []
  /** The index of the history's ID in a state. The IDs before it belong to the nodes. */
  private readonly historySlot: number
  /** The properties that read the messages in flight. */
  private readonly networkMask: number
  /** The properties that read only the history. */
  private readonly historyMask: number
  /** The properties that read the whole situation. */
  private readonly situationMask: number
  /** Undefined, for the original names, followed by every renaming. */
  private readonly originalAndRenamings: readonly (Names | undefined)[]

  constructor(
    system: System<P, Env, History>,
    transitions: Transitions<P, Env, History>,
    histories: Interner<History>,
  ) {
    this.userProperties = system.properties ?? []
    this.builtInNames = [failedAssertion, ...(system.steps ?? []).map(({ name }) => name)]
    this.properties = checkPropertyCount([
      ...this.builtInNames.map((name) => ({ name, kind: 'always', builtIn: true }) as const),
      ...this.userProperties.map(({ name, kind }) => ({ name, kind })),
    ])

    this.transitions = transitions
    this.originalAndRenamings = [undefined, ...transitions.renamings]
    this.decoder = new SituationDecoder(system, transitions, histories)
    this.historySlot = system.nodes.length
    this.situationCache = new SituationCache(system.nodes.length, (state, open) => this.evaluateSituation(state, open))

    const maskOfPropertiesWith = (key: string): number =>
      this.userProperties.reduce((all, property, i) => (key in property ? all | this.bit(i) : all), 0)
    this.networkMask = maskOfPropertiesWith('sent')
    this.historyMask = maskOfPropertiesWith('brokenHistory')
    this.situationMask = maskOfPropertiesWith('seen') | maskOfPropertiesWith('broken') | maskOfPropertiesWith('holds')
  }

  /** The number of distinct situations so far. */
  get situations(): number {
    return this.situationCache.size
  }

  /** Whether some open property needs the messages in flight, which the caller must then decode for `check`. */
  readsNetwork(open: number): boolean {
    return (open & this.networkMask) !== 0
  }

  /** Returns the open properties that a state decides. `sent` lists its messages in flight, if `readsNetwork(open)`. */
  check(state: Int32Array, open: number, sent: readonly Envelope<MessageOf<P>>[]): number {
    const historyId = state[this.historySlot] ?? 0
    this.decidedByHistory[historyId] ??= this.checkHistory(historyId)
    let decided = this.decidedByHistory[historyId]

    // Until some node has failed anywhere in the search, no state can contain a failed one.
    if (this.transitions.anyFailed) decided |= this.checkFailures(state)
    if (this.readsNetwork(open)) decided |= this.checkNetwork(sent)

    const openOnSituation = open & this.situationMask
    if (openOnSituation !== 0) decided |= this.situationCache.check(state, openOnSituation)
    return decided & open
  }

  /** Describes how a state decides a property. */
  text(state: Int32Array, property: number): string {
    // The built-in properties come first, so the index is negative for them. Their text is stored in the failed node.
    const userProperty = this.userProperties[property - this.builtInNames.length]
    if (userProperty === undefined) return this.findFailedNode(state)?.text ?? ''

    const { history, nodes } = this.decoder.situation(state)
    if ('brokenHistory' in userProperty) return userProperty.brokenHistory(history) ?? ''
    return 'broken' in userProperty ? (userProperty.broken({ history, nodes }) ?? '') : userProperty.name
  }

  /** Returns the bit of the built-in property that a node of this state has violated, or 0 if there is none. */
  private checkFailures(state: Int32Array): number {
    const failed = this.findFailedNode(state)
    return failed === undefined ? 0 : 1 << this.builtInNames.indexOf(failed.property)
  }

  // The functions of properties are the user's code. `notPromise` and `violationOf` return their result, but throw if
  // it has the wrong type, such as a promise. Their other arguments name the function for that error.

  private checkNetwork(sent: readonly Envelope<MessageOf<P>>[]): number {
    return this.decideEach(this.networkMask, (property, renaming) => {
      if (!('sent' in property)) return false
      return sent.some(({ message }) => {
        const renamed = renaming === undefined ? message : renaming.rename(message)
        return notPromise(property.sent(renamed), 'the property', property.name)
      })
    })
  }

  private checkHistory(historyId: number): number {
    return this.decideEach(this.historyMask, (property, renaming) => {
      if (!('brokenHistory' in property)) return false
      const history = this.decoder.history(historyId, renaming)
      return violationOf(property.brokenHistory(history), 'the property', property.name) !== undefined
    })
  }

  /** Returns the properties among `open` that the state's situation decides. */
  private evaluateSituation(state: Int32Array, open: number): number {
    // Decode the state once for each renaming, so that all properties share the result.
    const situations = this.originalAndRenamings.map((renaming) => this.decoder.situation(state, renaming))
    return this.decideEach(open, (property, renaming) => {
      const index = this.originalAndRenamings.indexOf(renaming)
      const decoded = present(situations[index], 'the state must be decoded for every renaming')
      if ('broken' in property)
        return violationOf(property.broken(decoded), 'the property', property.name) !== undefined
      if ('holds' in property) return notPromise(property.holds(decoded), 'the property', property.name)
      return 'seen' in property && notPromise(property.seen(decoded), 'the property', property.name)
    })
  }

  /**
   * Calls `decides` for each of the user's properties in the mask `among`, and returns the mask of those for which it
   * is true. Throws `NamesMatter` if it answers differently under a renaming of the nodes.
   */
  private decideEach(
    among: number,
    decides: (property: UserProperty<P, History>, renaming: Names | undefined) => boolean,
  ): number {
    let bits = 0
    for (const [i, property] of this.userProperties.entries()) {
      if ((among & this.bit(i)) === 0) continue
      const decided = decides(property, undefined)
      if (decided) bits |= this.bit(i)
      for (const renaming of this.transitions.renamings)
        if (decides(property, renaming) !== decided)
          throw new NamesMatter(`symmetry cannot be used: the property "${property.name}" depends on node names`)
    }
    return bits
  }

  private findFailedNode(state: Int32Array): { readonly property: string; readonly text: string } | undefined {
    for (let slot = 0; slot < this.historySlot; slot++) {
      const node = this.transitions.image(state[slot] ?? 0)
      if (node.phase === 'failed') return node
    }
    return undefined
  }

  /** Returns the bit of the user's property with this index. */
  private bit(index: number): number {
    return 1 << (this.builtInNames.length + index)
  }
}
