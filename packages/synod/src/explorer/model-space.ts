import { aFunction, anArray, checkReleasedOptions, checkSpelling, type Rules } from '../core/index.ts'
import { notPromise, present, violationOf } from '../core/index.ts'
import { lowestBit } from './bits.ts'
import { checkProperties } from './check-properties.ts'
import { encode } from './encoding.ts'
import { Interner } from './interner.ts'
import type { Change, Model, ModelProperty, ModelRenaming, ModelState } from './model.ts'
import type { Happening, Scene, Shows } from './scene.ts'
import { checkPropertyCount, type Property, type Space } from './space.ts'
import { Symmetry, widened, type Renaming } from './symmetry.ts'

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
 * A search holds millions of states, so it stores each as a short array of integers. An `Interner` gives every distinct
 * value an ID: `number(value)` returns the ID, and `value(id)` the value. `cachedNumber` is a faster `number`.
 *
 * A state begins with its "slots": the ID of each process's value, and then the ID of the shared value. A bit set
 * follows, with a bit for each message that has been sent. With two processes, `[4, 0, 7, 0b101]` means that they have
 * the values 4 and 0, that the shared value is 7, and that the messages 0 and 2 have been sent.
 */
export class ModelSpace<Process, Shared, Message> implements Space, Shows {
  readonly properties: readonly Property[]
  private readonly model: Model<Process, Shared, Message>
  /** The model's properties with their functions. The public `properties` has only their names and kinds. */
  private readonly modelProperties: readonly ModelProperty<Process, Shared, Message>[]
  /** The number of slots: one for each process, and one for the shared value. */
  private readonly slotCount: number
  /** The index of the last slot, which holds the shared value. */
  private readonly sharedSlot: number
  private readonly processes = new Interner<Process>()
  private readonly shared = new Interner<Shared>()
  private readonly messages = new Interner<Message>()
  /** The names of the actions, which a search calls events. */
  private readonly events = new Interner<string>()
  /** Maps all states that are symmetric to each other to one of them. Undefined if the model has no symmetry. */
  readonly representative: ((state: Int32Array) => Int32Array) | undefined
  /** The state that is being built. The array is reused. */
  private next: Int32Array

  constructor(model: Model<Process, Shared, Message>) {
    // A misspelled `properties` is an error, because the search would pass without checking anything. Any other unknown
    // field only causes a warning, because earlier releases ignored it.
    checkSpelling('ModelSpace', model, ['properties'])
    checkReleasedOptions('ModelSpace', model, fieldRules)
    checkProperties(model.properties ?? [], { always: ['broken'], sometimes: ['seen'] })

    this.model = model
    this.modelProperties = model.properties ?? []
    this.properties = checkPropertyCount(this.modelProperties.map(({ name, kind }) => ({ name, kind })))
    this.slotCount = present(model.initial[0], 'a model must have an initial state').processes.length + 1
    this.sharedSlot = this.slotCount - 1
    this.next = new Int32Array(this.slotCount)

    const renamings = model.symmetry?.map((renaming) => this.renamingOfIds(renaming))
    if (renamings !== undefined) {
      const symmetry = new Symmetry(this.slotCount, renamings)
      this.representative = (state) => symmetry.canonical(state)
    }
  }

  /** The length of the longest state so far: the slots, and one integer for every 32 distinct messages. */
  get width(): number {
    return this.slotCount + ((this.messages.size + 31) >>> 5)
  }

  /** Calls `visit` for each initial state. */
  starts(visit: (state: Int32Array) => void): void {
    for (const { processes, shared, messages } of this.model.initial) {
      this.next.fill(0)
      for (const [i, process] of processes.entries()) this.next[i] = this.processes.number(process)
      this.next[this.sharedSlot] = this.shared.number(shared)
      this.markAsSent(messages)
      visit(this.next)
    }
  }

  /** Calls `visit` for each action that is enabled in a state, with the resulting state and the action's ID. */
  successors(state: Int32Array, visit: (next: Int32Array, event: number) => void): void {
    const result = this.model.actions(this.decoded(state), (action, change) => {
      // Symmetry reduction also interns messages, so `width` may have grown since `next` was last used.
      if (this.next.length < this.width) this.next = new Int32Array(this.width)
      this.next.set(state)
      this.next.fill(0, state.length)
      this.apply(change)
      // The second argument is the text by which values are compared. A string can serve as its own.
      const event = this.events.number(action, action)
      visit(this.next, event)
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

    const decoded = this.decoded(state)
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
    return modelProperty.broken(this.decoded(state)) ?? ''
  }

  stateText(state: Int32Array): string {
    return encode(this.decoded(state))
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
    const { processes } = this.decoded(state)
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
    return { 'process values': this.processes.size, 'shared values': this.shared.size, messages: this.messages.size }
  }

  /** Turns a state's IDs and bits back into the model's values. */
  private decoded(state: Int32Array): ModelState<Process, Shared, Message> {
    const processes: Process[] = []
    for (let slot = 0; slot < this.sharedSlot; slot++) processes.push(this.processes.value(state[slot] ?? 0))

    const messages: Message[] = []
    for (let word = this.slotCount; word < state.length; word++) {
      // Visit the set bits from the lowest. `bits &= bits - 1` clears the lowest one.
      for (let bits = state[word] ?? 0; bits !== 0; bits &= bits - 1) {
        const id = 32 * (word - this.slotCount) + lowestBit(bits)
        messages.push(this.messages.value(id))
      }
    }

    return { processes, shared: this.shared.value(state[this.sharedSlot] ?? 0), messages }
  }

  /** Applies an action's change to `next`. */
  private apply({ process, shared, sends = [] }: Change<Process, Shared, Message>): void {
    if (process !== undefined) {
      const [index, value] = process
      this.next[index] = this.processes.cachedNumber(value)
    }
    if (shared !== undefined) this.next[this.sharedSlot] = this.shared.number(shared)
    this.markAsSent(sends)
  }

  /** Sets the bits of these messages in `next`, which grows if a message is new. */
  private markAsSent(messages: readonly Message[]): void {
    for (const message of messages) {
      const id = this.messages.cachedNumber(message)
      const word = this.slotCount + (id >>> 5)
      if (word >= this.next.length) this.next = widened(this.next, word + 1)
      this.next[word] = (this.next[word] ?? 0) | (1 << (id & 31))
    }
  }

  /** Turns a permutation of the processes that works on the model's values into one that works on their IDs. */
  private renamingOfIds(renaming: ModelRenaming<Process, Shared, Message>): Renaming {
    const { sharedSlot } = this
    return {
      // Where the content of a slot moves. `renaming.number` returns a process's new index.
      slot: (slot) => (slot === sharedSlot ? sharedSlot : renaming.number(slot)),
      // The new ID of the value in a slot. The value changes too, because it may mention processes.
      component: (id, slot) =>
        slot === sharedSlot
          ? this.shared.number(renaming.shared(this.shared.value(id)))
          : this.processes.number(renaming.process(this.processes.value(id))),
      // The new ID of a message.
      item: (id) => this.messages.number(renaming.message(this.messages.value(id))),
    }
  }
}
