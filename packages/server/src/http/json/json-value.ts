// The values that `JsonReader` parses from a gateway request. Each knows its position in the text, for error messages.

/** A JSON value, with its position in the text. */
export type JsonValue = JsonObject | JsonArray | JsonString | JsonLiteral

/** Where a value is in the text. */
interface Placed {
  /** The offset of its first character. */
  readonly at: number
  /** The offset after its last character. */
  readonly end: number
}

export interface JsonObject extends Placed {
  readonly kind: 'object'
  /** In order; a name may appear twice. */
  readonly fields: readonly { readonly name: JsonString; readonly value: JsonValue }[]
}

export interface JsonArray extends Placed {
  readonly kind: 'array'
  readonly elements: readonly JsonValue[]
}

export interface JsonString extends Placed {
  readonly kind: 'string'
  readonly text: string
}

/**
 * A literal has no converted value, and must be read from the text at its position. A number may have more digits than
 * a JavaScript number can hold.
 */
export interface JsonLiteral extends Placed {
  readonly kind: 'number' | 'boolean' | 'null'
}
