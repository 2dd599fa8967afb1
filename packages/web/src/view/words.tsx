import type { JSX } from 'preact'
import type { Phrase } from '../recording/phrase.ts'

/** Prevents a line break inside "x = 1" or "3f + 1". */
function unbroken(text: string): string {
  return text.replaceAll(/ ([=+<]) /g, '\u00A0$1\u00A0')
}

/** A phrase, with the member names highlighted. */
export function Words({ of }: { readonly of: Phrase }): JSX.Element {
  return <>{of.map((part) => (typeof part === 'string' ? unbroken(part) : <b class="member-name">{part.member}</b>))}</>
}

/** A lesson's text: `{a}` is a member, `*term*` is a term that is being defined, and backticks mark code. */
export function Prose({ text }: { readonly text: string }): JSX.Element {
  const styled = (part: string): JSX.Element => {
    const inner = part.slice(1, -1)
    if (part.startsWith('{')) return <b class="member-name">{inner}</b>
    return part.startsWith('*') ? <dfn>{inner}</dfn> : <code>{inner}</code>
  }

  // Splitting on a group puts the plain text at even indexes, and the marked parts at odd ones.
  return (
    <>
      {unbroken(text)
        .split(/(\{\w+\}|\*[^*]+\*|`[^`]+`)/)
        .map((part, i) => (i % 2 === 0 ? part : styled(part)))}
    </>
  )
}
