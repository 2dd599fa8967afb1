import { isInstance } from '../core/index.ts'
import { encode } from './encoding.ts'
import { Interner } from './interner.ts'

/** A value's canonical object, and a short string that identifies it. */
interface Pooled {
  readonly value: unknown
  readonly text: string
}

interface Field {
  readonly key: string
  /** Stands for the key in a record's text, and is shorter. */
  readonly label: string
}

/**
 * Stands for the objects that list the same keys in the same order, so that their keys are sorted only once. The shapes
 * form a trie, whose root is the empty object.
 */
interface Shape {
  /** The shapes with one more key. */
  readonly longer: Map<string, Shape>
  /** The sorted keys, once an object of this shape has been seen. */
  fields: readonly Field[] | undefined
}

/**
 * Interns values and everything nested in them, with equality as in `encode`. Node states differ little, so their
 * common parts are stored once, identified by a short string, and compared by identity.
 *
 * A value's text contains the short strings of its parts. If `[1,2]` is known as `#0`, then `[[1,2],3]` is looked up
 * under the text `[#0,3]`.
 */
export class Pool {
  /** Maps the text under which a value is looked up to its canonical object and its short string. */
  private readonly known = new Map<string, Pooled>()
  private readonly keys = new Interner<string>()
  private readonly shapes: Shape = { longer: new Map(), fields: undefined }

  /** Returns the value's canonical object, and a string that is unique to it. */
  intern<T>(value: T): { readonly value: T; readonly text: string } {
    return this.pooled(value) as { value: T; text: string }
  }

  private pooled(value: unknown): Pooled {
    if (typeof value !== 'object' || value === null) return { value, text: encode(value) }
    if (isInstance(value, Uint8Array)) return this.known.get(encode(value)) ?? this.enter(encode(value), value)
    return Array.isArray(value) ? this.list(value) : this.record(value as Readonly<Record<string, unknown>>)
  }

  private list(value: readonly unknown[]): Pooled {
    const items = value.map((item) => this.pooled(item))
    const text = `[${items.map((item) => item.text).join(',')}]`
    const known = this.known.get(text)
    if (known !== undefined) return known

    const values = items.map((item) => item.value)
    return this.enter(text, values)
  }

  private record(value: Readonly<Record<string, unknown>>): Pooled {
    const fields = this.sortedFields(Object.keys(value))
    const values: unknown[] = []
    let text = '{'
    for (const { key, label } of fields) {
      const field = this.pooled(value[key])
      values.push(field.value)
      if (field.value !== undefined) text += label + field.text
    }

    const known = this.known.get(text)
    if (known !== undefined) return known

    const entries = fields.map(({ key }, i) => [key, values[i]])
    return this.enter(text, Object.fromEntries(entries))
  }

  /** Returns the keys sorted and labeled. The result is cached for each sequence of keys. */
  private sortedFields(keys: readonly string[]): readonly Field[] {
    let shape = this.shapes
    for (const key of keys) {
      let longer = shape.longer.get(key)
      if (longer === undefined) {
        longer = { longer: new Map(), fields: undefined }
        shape.longer.set(key, longer)
      }
      shape = longer
    }

    return (shape.fields ??= keys.toSorted().map((key) => ({ key, label: `,${this.keys.number(key)}:` })))
  }

  /** Makes a new value the canonical one for its text, and gives it the next short string. */
  private enter(text: string, value: unknown): Pooled {
    const pooled = { value, text: `#${this.known.size}` }
    this.known.set(text, pooled)
    return pooled
  }
}
