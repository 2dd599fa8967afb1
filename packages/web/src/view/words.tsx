// Renders the playground's text. Member names are highlighted, because a member named "a" would read as an article.
// Names of members, messages and fields are also kept out of a browser's translation, so that they match the picture.

import type { JSX } from 'preact'
import type { Phrase } from '../recording/phrase.ts'

/** Renders a `Phrase`, which is a list of plain texts and member names, such as `[{ member: 'a' }, ' crashes']`. */
export function Words({ of: phrase }: { readonly of: Phrase }): JSX.Element {
  const parts = phrase.map((part) => (typeof part === 'string' ? plainText(part) : memberName(part.member)))
  return <>{parts}</>
}

/**
 * Matches the markup of a lesson: `{a}` for a member, `*term*` for a term that is being defined, backticks for code.
 * A term may itself be code.
 */
const markupPattern = /(\{\w+\}|\*[^*]+\*|`[^`]+`)/

/** Renders a lesson's text with its markup. */
export function Prose({ text }: { readonly text: string }): JSX.Element {
  // The pattern is a capturing group, so `split` keeps the matches: plain text, markup, plain text, and so on.
  const parts = text.split(markupPattern)
  return <>{parts.map((part, i) => (i % 2 === 0 ? plainText(part) : renderMarkup(part)))}</>
}

function renderMarkup(markup: string): JSX.Element {
  const content = keepFormulasTogether(markup.slice(1, -1))
  if (markup.startsWith('{')) return memberName(content)
  if (markup.startsWith('*'))
    return (
      <dfn>
        <Prose text={content} />
      </dfn>
    )
  return <code translate={false}>{content}</code>
}

function memberName(name: string): JSX.Element {
  return (
    <b class="member-name" translate={false}>
      {name}
    </b>
  )
}

/** Matches the names that need no markup: `RequestVote` or `leaderCommit`, PBFT's messages, and ballots such as `1.a`. */
const namePattern = /\b([A-Za-z][a-z]+[A-Z]\w+|pre-prepares?|view-change|new-view|\d+\.[a-z])\b/

function plainText(text: string): (string | JSX.Element)[] {
  const parts = keepFormulasTogether(text).split(namePattern)
  return parts.map((part, i) => (i % 2 === 0 ? part : <var translate={false}>{part}</var>))
}

/** Puts non-breaking spaces around operators, so that a line never breaks inside "x = 1" or "3f + 1". */
function keepFormulasTogether(text: string): string {
  return text.replaceAll(/ ([=+<]) /g, '\u00A0$1\u00A0')
}
