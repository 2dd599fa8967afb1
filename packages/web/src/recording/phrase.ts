import type { NodeId } from 'synod/internal/core'

/** Text in which member names are marked, because a member named "a" would read as an article. */
export type Phrase = readonly (string | { readonly member: NodeId })[]

/** Builds a phrase. An array lists members: phrase`${['a', 'b']} follow` reads "a and b follow". */
export function phrase(
  texts: TemplateStringsArray,
  ...values: readonly (string | number | readonly NodeId[])[]
): Phrase {
  return texts.flatMap((text, i) => {
    const value = values[i]
    if (value === undefined) return [text]

    return [text, ...(typeof value === 'object' ? listed(value) : [String(value)])]
  })
}

/** Joins the members' names as in "a, b and c". */
function listed(members: readonly NodeId[]): Phrase {
  return members.flatMap((member, i) => {
    if (i === 0) return ['', { member }]

    const isLast = i === members.length - 1
    return [isLast ? ' and ' : ', ', { member }]
  })
}

/** Marks the member that generated text starts with, as in `a crashes` or `round 1: b hears nothing`. */
export function marked(text: string, members: readonly NodeId[]): Phrase {
  const { round, member, rest } = actorOf(text, members)
  if (member !== undefined) return phrase`${sentence(round)}${[member]}${rest}`

  // A word of one letter is a value or a name, such as the key `x`, and must not be capitalized.
  return phrase`${/^\w\b/.test(text) ? text : sentence(text)}`
}

/** Splits text into an optional prefix such as `round 1: `, the member that its first word names, and the rest. */
export function actorOf(
  text: string,
  members: readonly NodeId[],
): { readonly round: string; readonly member: NodeId | undefined; readonly rest: string } {
  const [, round = '', first = '', rest = ''] = /^(round \d+: )?(\w+)(.*)$/s.exec(text) ?? []
  return { round, member: members.includes(first) ? first : undefined, rest }
}

/** Capitalizes the first letter. */
export function sentence(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1)
}

/** The phrase as plain text. */
export function plain(words: Phrase): string {
  return words.map((part) => (typeof part === 'string' ? part : part.member)).join('')
}
