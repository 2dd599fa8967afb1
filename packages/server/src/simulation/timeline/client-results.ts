import type { AnswerOf, Change, Changes, Entry, Operation, Outcome, Written } from '@synod/client'
import { quoted, someOf } from './sketch.ts'

// The results of the client's calls, as the timeline shows them. The program may change a result, and most timelines
// are never printed. So each function copies what it needs at once, and returns the function that formats it.

const entriesMax = 4

function entriesText(entries: readonly (Entry & Partial<Pick<Change, 'type'>>)[]): () => string {
  const { length } = entries
  const copies = entries.slice(0, entriesMax).map(({ key, value, type }) => ({ key, value, type }))

  const format = ({ key, value, type }: (typeof copies)[number]): string =>
    `${quoted(key)} ${type === 'delete' ? 'deleted' : `= ${quoted(value)}`}`
  return () => `[${someOf(copies.map(format), length)}]`
}

export function entryText(entry: Entry | undefined): () => string {
  if (entry === undefined) return () => 'not found'

  const { value, modRevision } = entry
  return () => `${quoted(value)}, written at revision ${modRevision}`
}

/** The result of one operation: a read, a delete or a put. */
function answerText(answer: AnswerOf<Operation>): () => string {
  if ('entries' in answer) return entriesText(answer.entries)

  const deleted = 'deleted' in answer ? answer.deleted : undefined
  return () => (deleted === undefined ? 'written' : `${deleted} deleted`)
}

export type StoreResult = (AnswerOf<Operation> & Written) | Outcome<Operation[], Operation[]>

/** The result of a single operation, a batch of changes from a watch, or a transaction, which has `answers`. */
export function resultText(result: StoreResult | Changes): () => string {
  const { revision } = result
  if (!('answers' in result)) {
    const text = 'changes' in result ? entriesText(result.changes) : answerText(result)
    return () => `${text()} at revision ${revision}`
  }

  const { succeeded } = result
  const answers = result.answers.map(answerText)
  return () => {
    const outcome = `${succeeded ? 'succeeded' : 'condition failed'} at revision ${revision}`
    return answers.length === 0 ? outcome : `${outcome}: ${someOf(answers.map((text) => text()))}`
  }
}

/** Whether the call has created a revision. */
export function hasWritten(result: StoreResult | AnswerOf<Operation>): boolean {
  if ('answers' in result) return result.answers.some(hasWritten)
  if ('deleted' in result) return result.deleted > 0

  const isRead = 'entries' in result
  return !isRead
}
