// Renders the playground's text. Member names are highlighted, because a member named "a" would read as an article.

import type { JSX } from 'preact'
import type { Phrase } from '../recording/phrase.ts'

/** Renders a `Phrase`, which is a list of plain texts and member names, such as `[{ member: 'a' }, ' crashes']`. */
export function Words({ of: phrase }: { readonly of: Phrase }): JSX.Element {
  const parts = phrase.map((part) => (typeof part === 'string' ? keepFormulasTogether(part) : memberName(part.member)))
  return <>{parts}</>
}

/**
 * Matches the markup of a lesson: `{a}` for a member, `*term*` for a term that is being defined, backticks for code.
 */
const markupPattern = /(\{\w+\}|\*[^*]+\*|`[^`]+`)/

/** Renders a lesson's text with its markup. */
export function Prose({ text }: { readonly text: string }): JSX.Element {
  // The pattern is a capturing group, so `split` keeps the matches: plain text, markup, plain text, and so on.
  const parts = keepFormulasTogether(text).split(markupPattern)
  return <>{parts.map((part, i) => (i % 2 === 0 ? part : renderMarkup(part)))}</>
}

function renderMarkup(markup: string): JSX.Element {
  const content = markup.slice(1, -1)
  if (markup.startsWith('{')) return memberName(content)
  if (markup.startsWith('*')) return <dfn>{content}</dfn>
  return <code>{content}</code>
}

function memberName(name: string): JSX.Element {
  return <b class="member-name">{name}</b>
}

/** Puts non-breaking spaces around operators, so that a line never breaks inside "x = 1" or "3f + 1". */
function keepFormulasTogether(text: string): string {
  return text.replaceAll(/ ([=+<]) /g, '\u00A0$1\u00A0')
}
