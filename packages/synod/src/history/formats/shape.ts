/**
 * The required form of a JSON value in a history file: a test, and a text for the error message. The functions below
 * combine shapes, as in `record({ key: text, 'limit?': integer })`.
 */
export interface Shape {
  readonly expected: string
  /**
   * Returns whether the value has this shape. Normally, an object with an unknown field does not.
   *
   * To explain a rejection, `mismatch` asks again and passes an empty list as `unknownFields`. Unknown fields are then
   * tolerated, and their names are appended to the list.
   */
  accepts(value: unknown, unknownFields?: string[]): boolean
}

export const text: Shape = { expected: 'text', accepts: (value) => typeof value === 'string' }
export const number: Shape = { expected: 'number', accepts: (value) => typeof value === 'number' }
export const integer: Shape = { expected: 'integer', accepts: (value) => Number.isSafeInteger(value) }
export const anything: Shape = { expected: 'anything', accepts: () => true }
export const boolean: Shape = { expected: 'true or false', accepts: (value) => typeof value === 'boolean' }

export function literal(value: string | null): Shape {
  return { expected: JSON.stringify(value), accepts: (found) => found === value }
}

export function oneOf(...shapes: readonly Shape[]): Shape {
  return {
    expected: shapes.map(({ expected }) => expected).join(' | '),
    accepts(value, unknownFields) {
      if (unknownFields === undefined) return shapes.some((shape) => shape.accepts(value))

      // An alternative may append to the list and then fail. So find the matching one with a throwaway list, and run
      // only that one with the caller's.
      const matching = shapes.find((shape) => shape.accepts(value, []))
      return matching?.accepts(value, unknownFields) === true
    },
  }
}

export function literals(...values: readonly string[]): Shape {
  return oneOf(...values.map(literal))
}

export function list(element: Shape): Shape {
  return {
    expected: `[${element.expected}, …]`,
    accepts: (value, unknownFields) =>
      Array.isArray(value) && value.every((item) => element.accepts(item, unknownFields)),
  }
}

/**
 * An object. Fields whose name ends in `?` are optional. No other fields are allowed, because ignoring a misspelled
 * field could change whether the history counts as linearizable.
 */
export function record(fields: Readonly<Record<string, Shape>>): Shape {
  const named = Object.entries(fields).map(([name, shape]) => ({
    name: name.replace(/\?$/, ''),
    mayBeMissing: name.endsWith('?'),
    shape,
  }))
  const known = new Set(named.map(({ name }) => name))
  const descriptions = Object.entries(fields).map(([name, { expected }]) => `${name}: ${expected}`)

  return {
    expected: `{${descriptions.join(', ')}}`,
    accepts(value, unknownFields) {
      if (typeof value !== 'object' || value === null || Array.isArray(value)) return false

      const found = value as Readonly<Record<string, unknown>>
      const matches = named.every(({ name, mayBeMissing, shape }) =>
        found[name] === undefined ? mayBeMissing : shape.accepts(found[name], unknownFields),
      )
      if (!matches) return false

      for (const name in found) {
        if (known.has(name) || found[name] === undefined) continue
        if (unknownFields === undefined) return false
        unknownFields.push(name)
      }
      return true
    },
  }
}

/** A shape that contains itself. `shape` is called only when needed, and error messages use the name `expected`. */
export function recursive(expected: string, shape: () => Shape): Shape {
  return { expected, accepts: (value, unknownFields) => shape().accepts(value, unknownFields) }
}

/** Explains why the shape rejects a value. `found` is the text to quote for it. */
export function mismatch(shape: Shape, value: unknown, found: string): string {
  const unknownFields: string[] = []
  const matchesOtherwise = shape.accepts(value, unknownFields)
  const field = matchesOtherwise ? unknownFields[0] : undefined
  const cause = field === undefined ? '' : `unknown field ${JSON.stringify(excerpt(field))}: `
  return `${cause}expected ${shape.expected}, found ${excerpt(found)}`
}

/** Truncates input for an error message. */
export function excerpt(found: string): string {
  return found.length > 120 ? `${found.slice(0, 120)}…` : found
}
