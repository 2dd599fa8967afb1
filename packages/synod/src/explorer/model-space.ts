import { aFunction, anArray, checkOptions, type Rules } from '../core/index.ts'
import { notPromise, present, violationOf } from '../core/index.ts'
import { checkProperties } from './check-properties.ts'
import { encode } from './encoding.ts'
import { Interner } from './interner.ts'
import { ModelStates } from './model-states.ts'
import type { Model, ModelProperty } from './model.ts'
import type { Happening, Scene, Shows } from './scene.ts'
import { checkPropertyCount, type Property, type Space } from './space.ts'
import { Symmetry } from './symmetry.ts'

/** The type that each field of a user's model must have. */
const fieldRules: Rules<Model<unknown, unknown, unknown>> = {
  initial: anArray,
  names: anArray,
  liars: anArray,
  actions: aFunction,
  properties: anArray,
  symmetry: anArray,
}

/**
 * The state space of a `Model`. Pass it to `search` or `randomWalk`.
 *
 * A search holds millions of states, so it stores each as a short array of integers. `ModelStates` converts between
 * those arrays and the values that the model's functions read and return.
 */
export class ModelSpace<Process, Shared, Message> implements Space, Shows {
  readonly properties: readonly Property[]
  private readonly model: Model<Process, Shared, Message>
  /** The model's properties with their functions. The public `properties` has only their names and kinds. */
  private readonly modelProperties: readonly ModelProperty<Process, Shared, Message>[]
  private readonly states: ModelStates<Process, Shared, Message>
  /** The names of the actions, which a search calls events. */
  private readonly events = new Interner<string>()
  /** Maps all states that are symmetric to each other to one of them. Undefined if the model has no symmetry. */
  readonly representative: ((state: Int32Array) => Int32Array) | undefined

  constructor(model: Model<Process, Shared, Message>) {
    checkOptions('ModelSpace', model, fieldRules)
    checkProperties(model.properties ?? [], { always: ['broken'], sometimes: ['seen'] })

    this.model = model
    this.modelProperties = model.properties ?? []
    this.properties = checkPropertyCount(this.modelProperties.map(({ name, kind }) => ({ name, kind })))
    this.states = new ModelStates(present(model.initial[0], 'a model must have an initial state').processes.length)

    const renamings = model.symmetry?.map((renaming) => this.states.renamingOfIds(renaming))
    if (renamings !== undefined) {
      const symmetry = new Symmetry(this.states.slotCount, renamings)
      this.representative = (state) => symmetry.canonical(state)
    }
  }

  /** The length of the longest state so far. */
  get width(): number {
    return this.states.width
  }

  /** Calls `visit` for each initial state. */
  starts(visit: (state: Int32Array) => void): void {
    for (const initial of this.model.initial) visit(this.states.encoded(initial))
  }

  /** Calls `visit` for each action that is enabled in a state, with the resulting state and the action's ID. */
  successors(state: Int32Array, visit: (next: Int32Array, event: number) => void): void {
    const result = this.model.actions(this.states.decoded(state), (action, change) => {
      const next = this.states.changed(state, change)
      // The second argument is the text by which values are compared. A string can serve as its own.
      const event = this.events.number(action, action)
      visit(next, event)
    })

    // An async `actions` function would report its actions too late, so it is refused.
    notPromise(result, 'the function', 'actions')
  }

  /**
   * Returns the properties among `open` that this state decides, by violating an `always` property or satisfying a
   * `sometimes` one. Both are bit masks, with bit i for property i.
   */
  judge(state: Int32Array, open: number): number {
    if (this.modelProperties.length === 0) return 0

    const decoded = this.states.decoded(state)
    let decided = 0
    for (const [i, modelProperty] of this.modelProperties.entries()) {
      if ((open & (1 << i)) === 0) continue

      const decides =
        modelProperty.kind === 'always'
          ? violationOf(modelProperty.broken(decoded), 'the property', modelProperty.name) !== undefined
          : notPromise(modelProperty.seen(decoded), 'the property', modelProperty.name)
      if (decides) decided |= 1 << i
    }
    return decided
  }

  eventText(event: number): string {
    return this.events.value(event)
  }

  /** Describes how a state decides a property: the violation of an `always` property, or else the property's name. */
  finding(state: Int32Array, property: number): string {
    const modelProperty = this.modelProperties[property]
    if (modelProperty === undefined) return ''
    if (modelProperty.kind !== 'always') return modelProperty.name
    return modelProperty.broken(this.states.decoded(state)) ?? ''
  }

  stateText(state: Int32Array): string {
    return encode(this.states.decoded(state))
  }

  happening(event: number): Happening {
    return { text: this.eventText(event) }
  }

  /**
   * Returns a state for display. It shows no messages, because those of a model have no sender and no receiver. A
   * model has no disks either, so a process's whole state counts as `durable`. The Byzantine nodes (`liars`) are shown
   * without a state.
   */
  scene(state: Int32Array): Scene {
    const { processes } = this.states.decoded(state)
    const { names = [], liars = [] } = this.model
    const nodes = [
      ...processes.map((process, i) => ({ id: names[i] ?? String(i), up: true, state: process, durable: process })),
      ...liars.map((id) => ({ id, up: true, state: null, durable: null })),
    ]
    return { nodes: nodes.toSorted((a, b) => (a.id < b.id ? -1 : 1)), messages: [] }
  }

  /** Describes the behavior that a search omits. This space has everything that its model specifies. */
  leftOut(): readonly string[] {
    return []
  }

  statistics(): Readonly<Record<string, number>> {
    return this.states.statistics()
  }
}
