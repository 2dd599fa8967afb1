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

type Test<P extends Participant, History> = SystemProperty<StateOf<P>, MessageOf<P>, History>

/**
 * Checks states against the properties. Properties read the nodes and the history but not the messages in flight, so
 * each such combination is checked only once, however many states contain it.
 */
export class PropertyChecker<P extends Participant, Env extends EnvironmentOf<P>, History> {
  readonly properties: readonly Property[]
  private readonly tests: readonly Test<P, History>[]
  /** The properties that a failed node may name. */
  private readonly failures: readonly string[]
  private readonly transitions: Transitions<P, Env, History>
  private readonly histories: Interner<History>
  private readonly seen = new Fingerprints()
  /** Set when the cache runs out of memory. All later states are checked without it. */
  private isFull = false
  /** Caches, for each combination and each history, which of the properties that were then open it decides. */
  private readonly ofSituations = new Numbers()
  private readonly checkedMasks = new Numbers()
  private readonly ofHistories: number[] = []
  private readonly situation: Int32Array
  private readonly initial: History
  private readonly ofNetwork: number
  private readonly ofHistory: number
  private readonly ofSituation: number
  private readonly allNames: readonly (Names | undefined)[]
  /** Caches the renamed node views, by renaming and component. */
  private readonly views: SituationNode<StateOf<P>>[][] = []

  constructor(
    system: System<P, Env, History>,
    transitions: Transitions<P, Env, History>,
    histories: Interner<History>,
  ) {
    this.tests = system.properties ?? []
    this.failures = [failedAssertion, ...(system.steps ?? []).map(({ name }) => name)]
    this.properties = checkPropertyCount([
      ...this.failures.map((name) => ({ name, kind: 'always', builtIn: true }) as const),
      ...this.tests.map(({ name, kind }) => ({ name, kind })),
    ])
    this.transitions = transitions
    this.allNames = [undefined, ...transitions.renamings]
    this.histories = histories
    this.situation = new Int32Array(system.nodes.length + 1)
    this.initial = system.history?.initial as History
    const bits = (key: string): number =>
      this.tests.reduce((all, test, i) => (key in test ? all | this.bit(i) : all), 0)
    this.ofNetwork = bits('sent')
    this.ofHistory = bits('brokenHistory')
    this.ofSituation = bits('seen') | bits('broken') | bits('holds')
  }

  /** The number of distinct combinations of nodes and history. */
  get situations(): number {
    return this.seen.size
  }

  readsNetwork(open: number): boolean {
    return (open & this.ofNetwork) !== 0
  }

  check(state: Int32Array, open: number, sent: readonly Envelope<MessageOf<P>>[]): number {
    const history = state[this.situation.length - 1] ?? 0
    let decided = (this.ofHistories[history] ??= this.checkHistory(history))
    if (this.transitions.anyFailed) decided |= this.checkFailures(state)
    if (this.readsNetwork(open)) decided |= this.checkNetwork(sent)
    if ((open & this.ofSituation) !== 0) decided |= this.checkSituation(state, open)
    return decided & open
  }

  text(state: Int32Array, property: number): string {
    const test = this.tests[property - this.failures.length]
    if (test === undefined) return this.failed(state)?.text ?? ''
    const { history, nodes } = this.decoded(state)
    if ('brokenHistory' in test) return test.brokenHistory(history) ?? ''
    return 'broken' in test ? (test.broken({ history, nodes }) ?? '') : test.name
  }

  private checkFailures(state: Int32Array): number {
    const failed = this.failed(state)
    return failed === undefined ? 0 : 1 << this.failures.indexOf(failed.property)
  }

  private checkNetwork(sent: readonly Envelope<MessageOf<P>>[]): number {
    return this.decided(this.ofNetwork, (test, names) => {
      if (!('sent' in test)) return false
      return sent.some(({ message }) =>
        notPromise(test.sent(names === undefined ? message : names.in(message)), 'the property', test.name),
      )
    })
  }

  private checkHistory(number: number): number {
    return this.decided(this.ofHistory, (test, names) => {
      if (!('brokenHistory' in test)) return false
      return violationOf(test.brokenHistory(this.history(number, names)), 'the property', test.name) !== undefined
    })
  }

  private checkSituation(state: Int32Array, open: number): number {
    const { situation, ofSituations, checkedMasks } = this
    for (let slot = 0; slot < situation.length; slot++) situation[slot] = state[slot] ?? 0
    if (this.isFull) return this.decideSituation(state, open)
    try {
      // Reserve memory first, so that a combination is never recorded without its result.
      ofSituations.reserve(1)
      checkedMasks.reserve(1)
      const index = this.seen.add(situation)
      if (index < 0 && (open & this.ofSituation & ~checkedMasks.at(~index)) === 0) return ofSituations.at(~index)
      const decided = this.decideSituation(state, open)
      if (index < 0) {
        ofSituations.set(~index, decided)
        checkedMasks.set(~index, open)
      } else {
        ofSituations.push(decided)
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
    return this.decided(open & this.ofSituation, (test, names) => {
      const decoded = present(situations[this.allNames.indexOf(names)], 'the state must be decoded for every renaming')
      if ('broken' in test) return violationOf(test.broken(decoded), 'the property', test.name) !== undefined
      if ('holds' in test) return notPromise(test.holds(decoded), 'the property', test.name)
      return 'seen' in test && notPromise(test.seen(decoded), 'the property', test.name)
    })
  }

  /** Returns the decided properties as a bit mask. Throws `NamesMatter` if a renaming changes the result. */
  private decided(among: number, decides: (test: Test<P, History>, names: Names | undefined) => boolean): number {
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

  private failed(state: Int32Array): { readonly property: string; readonly text: string } | undefined {
    for (let slot = 0; slot < this.situation.length - 1; slot++) {
      const image = this.transitions.image(state[slot] ?? 0)
      if (image.phase === 'failed') return image
    }
    return undefined
  }

  private decoded(state: Int32Array, names?: Names): Situation<StateOf<P>, History> {
    const last = this.situation.length - 1
    const nodes: SituationNode<StateOf<P>>[] = []
    for (let slot = 0; slot < last; slot++) nodes[names?.slot(slot) ?? slot] = this.view(state[slot] ?? 0, names)
    return { nodes, history: this.history(state[last] ?? 0, names) }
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

  private bit(test: number): number {
    return 1 << (this.failures.length + test)
  }
}
