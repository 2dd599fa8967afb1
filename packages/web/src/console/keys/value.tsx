import type { JSX } from 'preact'
import { useMemo } from 'preact/hooks'
import { bytesOf, type Base64 } from '../bytes.ts'
import { number } from '../format.ts'
import { tokensOf } from './syntax.ts'
import { hexRows, readable, valueText } from './value-text.ts'

/** At most this many characters of a text are shown. More would block the page for a while. */
const shownMax = 100_000
/** At most this many bytes of a binary value are shown. */
const hexMax = 1024

/** Highlights the syntax of JSON or YAML, and cuts the text off after `shownMax` characters. */
function colored(shown: string): (JSX.Element | string)[] {
  return tokensOf(shown, shownMax).map(({ text, kind }) =>
    kind === undefined ? text : <span data-token={kind}>{text}</span>,
  )
}

/** Shows a stored value: as highlighted text, or as a hex dump if it is binary. A long value is cut off. */
export function Value({ value }: { readonly value: Base64 }): JSX.Element {
  return useMemo(() => {
    const bytes = bytesOf(value)
    const text = valueText(bytes)
    const isBinary = text === undefined
    // `readable` pretty-prints compact JSON, and escapes the characters that would change the direction of the text.
    const shown = isBinary ? hexRows(bytes.subarray(0, hexMax)) : readable(text)

    return (
      <>
        <pre class={value === '' ? 'value soft' : 'value'} translate={false}>
          {value === '' ? 'empty' : colored(shown)}
        </pre>
        {isBinary && (
          <p class="summary">
            This value is binary.{bytes.length > hexMax && ` These are its first ${number(hexMax)} bytes.`}
          </p>
        )}
        {shown.length > shownMax && <p class="summary">These are the first {number(shownMax)} characters.</p>}
      </>
    )
  }, [value])
}
