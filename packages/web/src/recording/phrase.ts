import type { NodeId } from 'synod/internal/core'

/**
 * Text in which the names of members are marked, so that the page can highlight them. Without that, a member named "a"
 * would read as an article. For example: `[{ member: 'a' }, ' crashes']`.
 */
export type Phrase = readonly (string | { readonly member: NodeId })[]

/**
 * A template tag that builds a phrase. Strings and numbers are inserted as plain text. An array is inserted as a list
 * of members: phrase`${['a', 'b']} follow` reads "a and b follow".
 */
export function phrase(
  texts: TemplateStringsArray,
  ...values: readonly (string | number | readonly NodeId[])[]
): Phrase {
  return texts.flatMap((text, i) => {
    // Each piece of text is followed by a value, except for the last piece.
    const value = values[i]
    if (value === undefined) return [text]

    const inserted = typeof value === 'object' ? memberList(value) : [String(value)]
    return [text, ...inserted]
  })
}

/** Joins the members' names as in "a, b and c". */
function memberList(members: readonly NodeId[]): Phrase {
  const separatorBefore = (i: number): string => {
    if (i === 0) return ''
    return i === members.length - 1 ? ' and ' : ', '
  }

  return members.flatMap((member, i) => [separatorBefore(i), { member }])
}

/**
 * Turns text from the simulator or the model checker into a phrase that reads as a sentence. If the text starts with a
 * member, as in `a crashes` or `round 1: b hears nothing`, that member is marked.
 */
export function marked(text: string, members: readonly NodeId[]): Phrase {
  const { round, member, rest } = actorOf(text, members)
  if (member !== undefined) return phrase`${sentence(round)}${[member]}${rest}`

  // A word of one letter is a value or a name, such as the key `x`, and must not be capitalized.
  const startsWithSingleLetter = /^\w\b/.test(text)
  return phrase`${startsWithSingleLetter ? text : sentence(text)}`
}

/** The parts of a text such as `round 1: b hears nothing`. */
interface ActorText {
  /** The prefix `round 1: `, or '' if there is none. */
  readonly round: string
  /** The first word after the prefix. Undefined if that word is not the name of a member. */
  readonly member: NodeId | undefined
  /** Everything after that word. */
  readonly rest: string
}

/** Finds the member that a text starts with. */
export function actorOf(text: string, members: readonly NodeId[]): ActorText {
  const [, round = '', firstWord = '', rest = ''] = /^(round \d+: )?(\w+)(.*)$/s.exec(text) ?? []
  return { round, member: members.includes(firstWord) ? firstWord : undefined, rest }
}

/** Capitalizes the first letter. */
export function sentence(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1)
}

/** The phrase as plain text. */
export function plain(words: Phrase): string {
  return words.map((part) => (typeof part === 'string' ? part : part.member)).join('')
}
