import { present } from '../core/index.ts'
import { encode } from './encoding.ts'

/** Assigns IDs from 0, the same one to equal values. Millions of states share only thousands of values. */
export class Interner<T> {
  private readonly numbers = new Map<string, number>()
  private readonly values: T[] = []

  get size(): number {
    return this.values.length
  }

  /** `text` identifies the value. */
  number(value: T, text: string = encode(value)): number {
    const known = this.numbers.get(text)
    if (known !== undefined) return known
    this.numbers.set(text, this.values.length)
    this.values.push(value)
    return this.values.length - 1
  }

  value(number: number): T {
    return present(this.values[number], 'the ID must belong to an interned value')
  }
}
