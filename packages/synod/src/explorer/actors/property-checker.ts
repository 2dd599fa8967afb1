import { notPromise, present, violationOf } from '../../core/index.ts'
import { Fingerprints } from '../fingerprints.ts'
import type { Interner } from '../interner.ts'
import { OutOfMemory } from '../memory.ts'
import { Numbers } from '../numbers.ts'
import { checkPropertyCount, type Property } from '../space.ts'
import { NamesMatter, type Names } from './names.ts'
import { failedAssertion } from './handler-runner.ts'
import type {
  Envelope,
  EnvironmentOf,
  MessageOf,
  Participant,
  Situation,
  SituationNode,
  StateOf,
  System,
  SystemProperty,
} from './system.ts'
import type { Transitions } from './transitions.ts'

/** One of the user's properties. It has one of the functions `broken`, `brokenHistory`, `seen`, `sent` and `holds`. */
type Test<P extends Participant, History> = SystemProperty<StateOf<P>, MessageOf<P>, History>

/**
 * Checks the states of an `ActorSpace` against its properties. Most properties read only the _situation_, which is the
 * nodes and the history without the messages in flight. Each situation is checked once, however many states contain it.
 *
 * Sets of properties are bit masks, in the order of `properties`. A state _decides_ a property if it violates an
 * `always` property or satisfies any other, and a property is _open_ until some state has decided it.
 */
export class PropertyChecker<P extends Participant, Env extends EnvironmentOf<P>, History> {
  readonly properties: readonly Property[]
  private readonly tests: readonly Test<P, History>[]
  /** The names of the built-in properties, which fail inside a handler run: the assertions and the step properties. */
  private readonly builtInNames: readonly string[]
  private readonly transitions: Transitions<P, Env, History>
  private readonly histories: Interner<History>
  /** Assigns an index to each situation. */
  private readonly knownSituations = new Fingerprints()
  /** Set when the cache runs out of memory. All later states are checked without it. */
  private isFull = false
  /** For each situation, the properties that it decides, and those that it was checked for. */
  private readonly decidedBySituation = new Numbers()
  private readonly checkedMasks = new Numbers()
  /** For each history, the properties that it decides. */
  private readonly decidedByHistory: number[] = []
  /** A reused buffer for the first slots of a state: one for each node, and one for the history. */
  private readonly situation: Int32Array
  /** The history of every state in a system that records none, or has recorded nothing yet. */
  private readonly initial: History
  /** The properties that read the messages in flight, only the history, and the whole situation. */
  private readonly networkMask: number
  private readonly historyMask: number
  private readonly situationMask: number
  /** Every renaming of the nodes for symmetry reduction. The first is the identity, as undefined. */
  private readonly allNames: readonly (Names | undefined)[]
  /** Caches the renamed node views, by renaming and component. */
  private readonly views: SituationNode<StateOf<P>>[][] = []

  constructor(
    system: System<P, Env, History>,
    transitions: Transitions<P, Env, History>,
    histories: Interner<History>,
  ) {
    this.tests = system.properties ?? []
    this.builtInNames = [failedAssertion, ...(system.steps ?? []).map(({ name }) => name)]
    this.properties = checkPropertyCount([
      ...this.builtInNames.map((name) => ({ name, kind: 'always', builtIn: true }) as const),
      ...this.tests.map(({ name, kind }) => ({ name, kind })),
    ])

    this.transitions = transitions
    this.allNames = [undefined, ...transitions.renamings]
    this.histories = histories
    this.situation = new Int32Array(system.nodes.length + 1)
    this.initial = system.history?.initial as History

    const maskOfTestsWith = (key: string): number =>
      this.tests.reduce((all, test, i) => (key in test ? all | this.bit(i) : all), 0)
    this.networkMask = maskOfTestsWith('sent')
    this.historyMask = maskOfTestsWith('brokenHistory')
    this.situationMask = maskOfTestsWith('seen') | maskOfTestsWith('broken') | maskOfTestsWith('holds')
  }

  /** The number of distinct situations so far. */
  get situations(): number {
    return this.knownSituations.size
  }

  readsNetwork(open: number): boolean {
    return (open & this.networkMask) !== 0
  }

  /** Returns the open properties that a state decides. `sent` lists its messages in flight, if `readsNetwork(open)`. */
  check(state: Int32Array, open: number, sent: readonly Envelope<MessageOf<P>>[]): number {
    const history = state[this.situation.length - 1] ?? 0
    let decided = (this.decidedByHistory[history] ??= this.checkHistory(history))
    if (this.transitions.anyFailed) decided |= this.checkFailures(state)
    if (this.readsNetwork(open)) decided |= this.checkNetwork(sent)
    if ((open & this.situationMask) !== 0) decided |= this.checkSituation(state, open)
    return decided & open
  }

  /** Describes how a state decides a property. */
  text(state: Int32Array, property: number): string {
    const test = this.tests[property - this.builtInNames.length]
    // The built-in properties come first, and have no test.
    if (test === undefined) return this.findFailedNode(state)?.text ?? ''

    const { history, nodes } = this.decoded(state)
    if ('brokenHistory' in test) return test.brokenHistory(history) ?? ''
    return 'broken' in test ? (test.broken({ history, nodes }) ?? '') : test.name
  }

  /** Returns the bit of the built-in property that a node of this state has violated, or 0 if there is none. */
  private checkFailures(state: Int32Array): number {
    const failed = this.findFailedNode(state)
    return failed === undefined ? 0 : 1 << this.builtInNames.indexOf(failed.property)
  }

  private checkNetwork(sent: readonly Envelope<MessageOf<P>>[]): number {
    return this.decideEach(this.networkMask, (test, names) => {
      if (!('sent' in test)) return false
      return sent.some(({ message }) =>
        notPromise(test.sent(names === undefined ? message : names.in(message)), 'the property', test.name),
      )
    })
  }

  private checkHistory(number: number): number {
    return this.decideEach(this.historyMask, (test, names) => {
      if (!('brokenHistory' in test)) return false
      return violationOf(test.brokenHistory(this.history(number, names)), 'the property', test.name) !== undefined
    })
  }

  /**
   * Like `decideSituation`, but answers from the cache if the situation was already checked for all open properties.
   */
  private checkSituation(state: Int32Array, open: number): number {
    const { situation, decidedBySituation, checkedMasks } = this
    for (let slot = 0; slot < situation.length; slot++) situation[slot] = state[slot] ?? 0
    if (this.isFull) return this.decideSituation(state, open)

    try {
      // Reserve memory first, so that a combination is never recorded without its result.
      decidedBySituation.reserve(1)
      checkedMasks.reserve(1)
      // For a known situation, `add` returns the complement (`~`) of its index, which is negative.
      const index = this.knownSituations.add(situation)
      const isKnown = index < 0
      if (isKnown) {
        const unchecked = open & this.situationMask & ~checkedMasks.at(~index)
        if (unchecked === 0) return decidedBySituation.at(~index)
      }

      const decided = this.decideSituation(state, open)
      if (isKnown) {
        decidedBySituation.set(~index, decided)
        checkedMasks.set(~index, open)
      } else {
        decidedBySituation.push(decided)
        checkedMasks.push(open)
      }
      return decided
    } catch (error) {
      if (!(error instanceof OutOfMemory)) throw error
      this.isFull = true
      return this.decideSituation(state, open)
    }
  }

  private decideSituation(state: Int32Array, open: number): number {
    const situations = this.allNames.map((names) => this.decoded(state, names))
    return this.decideEach(open & this.situationMask, (test, names) => {
      const decoded = present(situations[this.allNames.indexOf(names)], 'the state must be decoded for every renaming')
      if ('broken' in test) return violationOf(test.broken(decoded), 'the property', test.name) !== undefined
      if ('holds' in test) return notPromise(test.holds(decoded), 'the property', test.name)
      return 'seen' in test && notPromise(test.seen(decoded), 'the property', test.name)
    })
  }

  /** Returns the decided properties as a bit mask. Throws `NamesMatter` if a renaming changes the result. */
  private decideEach(among: number, decides: (test: Test<P, History>, names: Names | undefined) => boolean): number {
    let bits = 0
    for (const [i, test] of this.tests.entries()) {
      if ((among & this.bit(i)) === 0) continue
      const decided = decides(test, undefined)
      if (decided) bits |= this.bit(i)
      for (const names of this.transitions.renamings)
        if (decides(test, names) !== decided)
          throw new NamesMatter(`symmetry cannot be used: the property "${test.name}" depends on node names`)
    }
    return bits
  }

  private findFailedNode(state: Int32Array): { readonly property: string; readonly text: string } | undefined {
    for (let slot = 0; slot < this.situation.length - 1; slot++) {
      const image = this.transitions.image(state[slot] ?? 0)
      if (image.phase === 'failed') return image
    }
    return undefined
  }

  /** Turns a state's IDs into the values that properties read, with the nodes renamed if `names` is given. */
  private decoded(state: Int32Array, names?: Names): Situation<StateOf<P>, History> {
    const historySlot = this.situation.length - 1
    const nodes: SituationNode<StateOf<P>>[] = []
    for (let slot = 0; slot < historySlot; slot++) nodes[names?.slot(slot) ?? slot] = this.view(state[slot] ?? 0, names)
    return { nodes, history: this.history(state[historySlot] ?? 0, names) }
  }

  private view(component: number, names: Names | undefined): SituationNode<StateOf<P>> {
    if (names === undefined) return this.transitions.view(component)
    const views = (this.views[this.transitions.renamings.indexOf(names)] ??= [])
    return (views[component] ??= names.in(this.transitions.view(component)))
  }

  private history(number: number, names?: Names): History {
    const history = this.histories.size === 0 ? this.initial : this.histories.value(number)
    return names === undefined ? history : names.in(history)
  }

  /** Returns the bit of the user's property with this index. */
  private bit(test: number): number {
    return 1 << (this.builtInNames.length + test)
  }
}
