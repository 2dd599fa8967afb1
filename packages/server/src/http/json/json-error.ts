// The error for a gateway request with invalid JSON, and the pieces from which its messages are built.

/** The text is not JSON, or not the JSON of the expected message. */
export class JsonError extends Error {
  override readonly name = 'JsonError'
}

/** The start of protobuf error messages. It ends with a no-break space, as it does in etcd's responses. */
export const protoErrorPrefix = 'proto:\u00a0'

const quotedLengthMax = 100

/** Truncates text that is quoted in an error, since it may be megabytes long. */
export function shortened(text: string): string {
  return text.length <= quotedLengthMax ? text : `${text.slice(0, quotedLengthMax)}…`
}

/** Formats a position as `line 1:8`. Lines and columns start at 1, and a surrogate pair is one column. */
export function position(source: string, at: number): string {
  let line = 1
  let column = 1
  for (let i = 0; i < at; i++) {
    const code = source.charCodeAt(i)
    const isLowSurrogate = code >= 0xdc00 && code <= 0xdfff
    if (source[i] === '\n') {
      line++
      column = 1
    } else if (!isLowSurrogate) {
      column++
    }
  }
  return `line ${line}:${column}`
}
