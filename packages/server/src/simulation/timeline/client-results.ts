import type { AnswerOf, Change, Changes, Entry, Operation, Outcome, Written } from '@synod/client'
import { quoted, someOf } from './sketch.ts'

// Formats the results of the client's calls for the timeline, which is the log of events that a failed simulation
// prints.
//
// Most timelines are never printed, so each function here returns a function that does the formatting later. By then
// the program may have modified the result, so whatever is needed from it is copied at once.

/** How many entries of a list are shown. */
const entriesMax = 4

/** An entry of the store, or a change from a watch, which also has a `type`. */
type EntryOrChange = Entry & Partial<Pick<Change, 'type'>>

/** For example: `["a" = "1", "b" deleted, … 7 more]`. */
function entriesText(entries: readonly EntryOrChange[]): () => string {
  const { length } = entries
  const copies = entries.slice(0, entriesMax).map(({ key, value, type }) => ({ key, value, type }))

  const format = ({ key, value, type }: (typeof copies)[number]): string =>
    type === 'delete' ? `${quoted(key)} deleted` : `${quoted(key)} = ${quoted(value)}`
  // `someOf` joins the texts with commas, and says how many of the `length` entries are left out.
  return () => `[${someOf(copies.map(format), length)}]`
}

export function entryText(entry: Entry | undefined): () => string {
  if (entry === undefined) return () => 'not found'

  const { value, modRevision } = entry
  return () => `${quoted(value)}, written at revision ${modRevision}`
}

/** The answer to one operation. A read has `entries`, a delete has the count `deleted`, and a put has neither. */
function answerText(answer: AnswerOf<Operation>): () => string {
  if ('entries' in answer) return entriesText(answer.entries)

  const deleted = 'deleted' in answer ? answer.deleted : undefined
  return () => (deleted === undefined ? 'written' : `${deleted} deleted`)
}

type TransactionResult = Outcome<Operation[], Operation[]>

/** The result of a single operation, with the store's revision, or that of a transaction. */
export type StoreResult = (AnswerOf<Operation> & Written) | TransactionResult

/** Formats the result of a call, or a batch of changes from a watch. */
export function resultText(result: StoreResult | Changes): () => string {
  if ('answers' in result) return transactionText(result)

  const { revision } = result
  const text = 'changes' in result ? entriesText(result.changes) : answerText(result)
  return () => `${text()} at revision ${revision}`
}

function transactionText(result: TransactionResult): () => string {
  const { revision, succeeded } = result
  const answers = result.answers.map(answerText)

  return () => {
    const outcome = `${succeeded ? 'succeeded' : 'condition failed'} at revision ${revision}`
    return answers.length === 0 ? outcome : `${outcome}: ${someOf(answers.map((text) => text()))}`
  }
}

/**
 * Whether the call has changed the store, and so created a revision. A transaction has if any of its operations has.
 */
export function hasWritten(result: StoreResult | AnswerOf<Operation>): boolean {
  if ('answers' in result) return result.answers.some(hasWritten)
  if ('deleted' in result) return result.deleted > 0

  const isRead = 'entries' in result
  return !isRead
}
