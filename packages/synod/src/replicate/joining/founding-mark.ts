/**
 * Gives each founding its own cluster ID. The first half of that ID is a random _mark_, on which the founders agree.
 * The second half is derived from their options and their imported data. README.md has the rules.
 *
 * @module
 */
import { encodeUtf8, sha256 } from '../../core/index.ts'

/** Eight hexadecimal digits. Undefined stands for no mark: the whole ID is then derived, as without `join: 'auto'`. */
export type FoundingMark = string | undefined

/** What a founder answers until it knows the mark. */
export const noMarkYet = ''

const markLength = 8

/** `token` is a random text. */
export function newMark(token: string): string {
  return markIn(sha256(encodeUtf8(token)))
}

/** A derived ID has a mark too: a founder that adopts it arrives at that same ID. */
export function markIn(cluster: string): string {
  return cluster.slice(0, markLength)
}

export function withMark(derivedId: string, mark: FoundingMark): string {
  return mark === undefined ? derivedId : mark + derivedId.slice(markLength)
}

/** Returns the mark that follows from these founders' answers, or `noMarkYet` if none of them has one. */
export function agreedMark(founders: readonly { readonly name: string; readonly mark: string }[]): string {
  const inOrder = founders.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  return inOrder.find(({ mark }) => mark !== noMarkYet)?.mark ?? noMarkYet
}
