import { present } from '../core/index.ts'
import { encode } from './encoding.ts'

/**
 * Assigns IDs from 0 to values, the same one to equal values. The model checker's states hold these IDs instead of the
 * values, because millions of states share only thousands of values.
 */
export class Interner<T> {
  /** Maps each value's text to its ID. */
  private readonly idByText = new Map<string, number>()
  /** The values, indexed by ID. */
  private readonly values: T[] = []
  /** The IDs of frozen objects, for `cachedNumber`. */
  private readonly idByFrozenObject = new WeakMap<object, number>()

  get size(): number {
    return this.values.length
  }

  /** Returns the value's ID, which is assigned on first use. Values with the same `text` count as equal. */
  number(value: T, text: string = encode(value)): number {
    const known = this.idByText.get(text)
    if (known !== undefined) return known

    this.idByText.set(text, this.values.length)
    this.values.push(value)
    return this.values.length - 1
  }

  /**
   * Like `number`, but faster for a frozen object that it has seen before. Such an object cannot have changed, so it
   * need not be encoded again. A model that returns the same objects many times freezes them for this purpose.
   */
  cachedNumber(value: T): number {
    if (typeof value !== 'object' || value === null || !Object.isFrozen(value)) return this.number(value)

    let number = this.idByFrozenObject.get(value)
    if (number === undefined) {
      number = this.number(value)
      this.idByFrozenObject.set(value, number)
    }
    return number
  }

  /** Returns the value with this ID. */
  value(number: number): T {
    return present(this.values[number], 'the ID must belong to an interned value')
  }
}
