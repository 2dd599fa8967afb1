/**
 * A state space to search. `ActorSpace` and `ModelSpace` implement it.
 *
 * A state is an array of integers. To keep it short, each distinct value, such as one node's state, is stored once and
 * given an ID. The array begins with _slots_, each of which holds such an ID. Bit sets follow, with a bit for each
 * distinct item, such as a message in flight. A state therefore takes about ten integers, however large its values are.
 * The bit sets grow as a search finds new items, so comparisons ignore trailing zeros.
 */
export interface Space {
  readonly properties: readonly Property[]
  /** The length of the longest state so far. */
  readonly width: number
  /** Calls `visit` for each initial state. The array is reused, so copy it to keep it. */
  starts(visit: (state: Int32Array) => void): void
  /**
   * Calls `visit` once for each transition, with the next state and the event's ID. The order depends only on `state`.
   */
  successors(state: Int32Array, visit: (next: Int32Array, event: number) => void): void
  /**
   * Returns the properties that this state decides. A state decides an `always` property by violating it, and any other
   * property by satisfying it. `open` selects the properties to check. It and the result are bit masks, with bit i for
   * `properties[i]`.
   */
  judge(state: Int32Array, open: number): number
  /**
   * Returns the events that a fair run cannot postpone forever, including those that the bounds exclude. Required if
   * there is an `eventually` property.
   */
  due?(state: Int32Array): readonly number[]
  /** Describes an event. */
  eventText(event: number): string
  /** Describes how this state decides a property that `judge` returned. */
  finding(state: Int32Array, property: number): string
  /** Describes a state. */
  stateText(state: Int32Array): string
  /** Describes what the bounds have excluded from the search so far. */
  leftOut(): readonly string[]
  /** Counters of the search, for tuning. */
  statistics(): Readonly<Record<string, number>>
  /**
   * Returns the canonical form of a state under symmetry, in an array that is reused. Undefined if there is no symmetry
   * reduction. Initial states and successors keep their real names, so that every path is a real run.
   */
  readonly representative?: ((state: Int32Array) => Int32Array) | undefined
  /**
   * Tells which events commute. The search then skips orders of events that lead to the same state, a technique known
   * as sleep sets. Undefined if the space does not know.
   */
  readonly independence?: Independence | undefined
}

/**
 * A property to check. An `always` property must hold in every state, and a `sometimes` property in at least one. From
 * every state, each fair run must reach one in which an `eventually` property holds.
 */
export interface Property {
  readonly name: string
  readonly kind: 'always' | 'sometimes' | 'eventually'
  /** Marks a property of the space itself. A search that stops when all properties are decided does not wait for it. */
  readonly builtIn?: true
}

/** For sleep sets: whether two events lead to the same state in either order, wherever both are possible. */
export interface Independence {
  commute(event: number, other: number, state: Int32Array): boolean
}

/** Each property has one bit. */
const propertiesMax = 32

/** Returns the bit mask of the selected properties. */
export function bitsOf({ properties }: Space, selects: (property: Property) => boolean): number {
  return properties.reduce((all, property, i) => (selects(property) ? all | (1 << i) : all), 0)
}

/** Throws `RangeError` if there are too many for the bits. */
export function checkPropertyCount<P>(properties: readonly P[]): readonly P[] {
  if (properties.length <= propertiesMax) return properties
  throw new RangeError(`at most ${propertiesMax} properties, not ${properties.length}`)
}
