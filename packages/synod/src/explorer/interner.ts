import { present } from '../core/index.ts'
import { encode } from './encoding.ts'

/**
 * Numbers values from 0, and gives equal values the same number. The model checker's states hold these numbers instead
 * of the values, because millions of states share only thousands of values.
 */
export class Interner<T> {
  /** Maps each value's text to its number. */
  private readonly numberByText = new Map<string, number>()
  /** The values, indexed by their numbers. */
  private readonly values: T[] = []
  /** The numbers of frozen objects, for `cachedNumber`. */
  private readonly numberByFrozenObject = new WeakMap<object, number>()

  get size(): number {
    return this.values.length
  }

  /** Returns the value's number, which is assigned on first use. Values with the same `text` count as equal. */
  number(value: T, text: string = encode(value)): number {
    const known = this.numberByText.get(text)
    if (known !== undefined) return known

    this.numberByText.set(text, this.values.length)
    this.values.push(value)
    return this.values.length - 1
  }

  /**
   * Like `number`, but faster for a frozen object that it has seen before. Such an object cannot have changed, so it
   * need not be encoded again. A model that returns the same objects many times freezes them for this purpose.
   */
  cachedNumber(value: T): number {
    if (typeof value !== 'object' || value === null || !Object.isFrozen(value)) return this.number(value)

    let number = this.numberByFrozenObject.get(value)
    if (number === undefined) {
      number = this.number(value)
      this.numberByFrozenObject.set(value, number)
    }
    return number
  }

  /** Returns the value with this number. */
  value(number: number): T {
    return present(this.values[number], 'the ID must belong to an interned value')
  }
}
