import { isInstance } from '../core/index.ts'
import { encode } from './encoding.ts'
import { Interner } from './interner.ts'

/** A value in the pool. */
interface Pooled {
  /** The one object that stands for all equal values. */
  readonly value: unknown
  /** The value's _short text_, which identifies it, such as `#12`. A primitive value has its own encoding here. */
  readonly text: string
}

/** A key of an object. */
interface Field {
  readonly key: string
  /** Replaces the key in the object's lookup text, to keep that text small. For example, `,3:`. */
  readonly label: string
}

/**
 * A sequence of keys. Most objects list the same keys in the same order as many others, so the sorted keys are cached
 * for each sequence. The shapes form a tree, in which the root has no keys, and each child has one more than its
 * parent.
 */
interface Shape {
  /** The children, by the key that they add. */
  readonly children: Map<string, Shape>
  /** The sorted keys, once an object of this shape has been seen. */
  fields: readonly Field[] | undefined
}

/**
 * Keeps one copy of each distinct value, and of everything nested in it. The model checker sees many node states that
 * differ little. With the pool, their common parts are stored once, and can be compared by identity.
 *
 * An array or object is found by its _lookup text_, which is built from the short texts of its parts. If `[1,2]` has
 * the short text `#0`, then `[[1,2],3]` has the lookup text `[#0,3]`. As in `encode`, the order of keys and undefined
 * fields make no difference.
 */
export class Pool {
  /** The values so far, by lookup text. */
  private readonly known = new Map<string, Pooled>()
  /** Numbers the keys of all objects, for their labels. */
  private readonly keys = new Interner<string>()
  private readonly rootShape: Shape = { children: new Map(), fields: undefined }

  /** Returns the value's canonical object, and its short text. */
  intern<T>(value: T): { readonly value: T; readonly text: string } {
    return this.pooled(value) as { value: T; text: string }
  }

  private pooled(value: unknown): Pooled {
    if (typeof value !== 'object' || value === null) return { value, text: encode(value) }
    if (isInstance(value, Uint8Array)) return this.known.get(encode(value)) ?? this.enter(encode(value), value)
    return Array.isArray(value)
      ? this.pooledArray(value)
      : this.pooledObject(value as Readonly<Record<string, unknown>>)
  }

  private pooledArray(value: readonly unknown[]): Pooled {
    const items = value.map((item) => this.pooled(item))
    const lookupText = `[${items.map((item) => item.text).join(',')}]`
    const known = this.known.get(lookupText)
    if (known !== undefined) return known

    const values = items.map((item) => item.value)
    return this.enter(lookupText, values)
  }

  private pooledObject(value: Readonly<Record<string, unknown>>): Pooled {
    const fields = this.sortedFields(Object.keys(value))
    const values: unknown[] = []
    let lookupText = '{'
    for (const { key, label } of fields) {
      const field = this.pooled(value[key])
      values.push(field.value)
      if (field.value !== undefined) lookupText += label + field.text
    }

    const known = this.known.get(lookupText)
    if (known !== undefined) return known

    const entries = fields.map(({ key }, i) => [key, values[i]])
    return this.enter(lookupText, Object.fromEntries(entries))
  }

  /** Returns the keys sorted and labeled. The result is cached for each sequence of keys. */
  private sortedFields(keys: readonly string[]): readonly Field[] {
    let shape = this.rootShape
    for (const key of keys) {
      let child = shape.children.get(key)
      if (child === undefined) {
        child = { children: new Map(), fields: undefined }
        shape.children.set(key, child)
      }
      shape = child
    }

    shape.fields ??= keys.toSorted().map((key) => ({ key, label: `,${this.keys.number(key)}:` }))
    return shape.fields
  }

  /** Adds a new value to the pool, and gives it the next short text. */
  private enter(lookupText: string, value: unknown): Pooled {
    const pooled = { value, text: `#${this.known.size}` }
    this.known.set(lookupText, pooled)
    return pooled
  }
}
