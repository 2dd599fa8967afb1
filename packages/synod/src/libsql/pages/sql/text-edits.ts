/** Replaces the characters from `start` up to the one before `end`. */
export interface Edit {
  readonly start: number
  readonly end: number
  readonly text: string
}

/** The edits must not overlap. */
export function withEdits(sql: string, edits: readonly Edit[]): string {
  let edited = ''
  let copiedUntil = 0

  for (const { start, end, text } of edits.toSorted((a, b) => a.start - b.start)) {
    edited += sql.slice(copiedUntil, start) + text
    copiedUntil = end
  }
  return edited + sql.slice(copiedUntil)
}
