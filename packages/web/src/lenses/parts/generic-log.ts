// The playground knows nothing about the state of a user's own protocol. These functions guess from common field names
// whether it holds a log, so that the page can draw the members' logs side by side.

/** An entry of a user's log. */
export interface LogEntry {
  readonly term: number | undefined
  /** The entry's command, as briefly as possible. */
  readonly text: string
  /** The whole entry as JSON. */
  readonly detail: string
}

/** The log in a user's state. */
export interface FoundLog {
  /** The name of the state's field that holds it. */
  readonly field: string
  /** The entries by log index. */
  readonly entries: ReadonlyMap<number, LogEntry>
  /** The commit index, if the state has one. */
  readonly committed: number | undefined
}

/** The usual names for the field that holds an entry's term. */
const termNames = /^(term|ballot|view|epoch)$/
/** The usual names for the field that holds the commit index, such as `commitIndex` or `committed`. */
const commitIndexNames = /^commit(ted)?(Index|Length)?$/

/**
 * Finds a field called `log` or `entries`, which is either an array or an object whose keys are indexes. Undefined if
 * the state has no such field.
 */
export function logIn(state: unknown): FoundLog | undefined {
  const [field, log] = fieldsOf(state).find(([name]) => name === 'log' || name === 'entries') ?? []
  if (field === undefined || typeof log !== 'object') return undefined

  const items = fieldsOf(log)
  const hasOnlyIndexKeys = items.every(([key]) => /^\d+$/.test(key))
  if (!hasOnlyIndexKeys) return undefined

  // Log indexes start at 1, and an array's positions at 0. Some protocols align the two by keeping a placeholder of
  // term 0 at position 0. In any other array, an entry's index is its position plus one.
  const startsWithPlaceholder = Array.isArray(log) && numberIn(log[0], termNames) === 0
  const indexOffset = Array.isArray(log) && !startsWithPlaceholder ? 1 : 0

  const entries = new Map<number, LogEntry>()
  for (const [key, item] of items) if (item !== null) entries.set(Number(key) + indexOffset, entryOf(item))

  return { field, entries, committed: numberIn(state, commitIndexNames) }
}

/** Everything in an entry except for its term counts as its command. */
function entryOf(item: unknown): LogEntry {
  const otherFields = fieldsOf(item).filter(([name]) => !termNames.test(name))
  const command = typeof item === 'object' ? Object.fromEntries(otherFields) : item
  const text = wordsOf(command).join(' ') || 'no-op'
  return { term: numberIn(item, termNames), text, detail: JSON.stringify(item) }
}

/**
 * Lists the values in an object without their names, and `type` first: `{ key: 'x', type: 'get' }` gives `get` and `x`.
 * An object with an `operation` is a client's request, of which only that operation is listed.
 */
export function wordsOf(value: unknown): string[] {
  if (value === null || value === undefined) return []
  if (typeof value !== 'object') return [typeof value === 'string' ? value : JSON.stringify(value)]
  if ('operation' in value) return wordsOf(value.operation)

  const { type, ...others } = value as Readonly<Record<string, unknown>>
  return [type, ...Object.values(others)].flatMap(wordsOf)
}

/** The first number among the fields whose names match. */
export function numberIn(value: unknown, names: RegExp): number | undefined {
  return fieldsOf(value).flatMap(([name, field]) => (names.test(name) && typeof field === 'number' ? field : []))[0]
}

export function fieldsOf(value: unknown): [name: string, value: unknown][] {
  return typeof value === 'object' && value !== null ? Object.entries(value) : []
}

/**
 * Chooses the `count` log indexes that the picture has space for, in ascending order. It prefers the places that matter
 * most: the first conflict between the logs, and the end of each log.
 */
export function shownIndexes(logs: readonly FoundLog[], count: number): readonly number[] {
  const indexes = [...new Set(logs.flatMap(({ entries }) => [...entries.keys()]))].toSorted((a, b) => a - b)
  const lastIndex = indexes.at(-1) ?? 0

  // If everything fits, fill the remaining columns with the indexes that come next.
  if (indexes.length <= count) {
    const padding = Array.from({ length: count - indexes.length }, (_, i) => lastIndex + i + 1)
    return [...indexes, ...padding]
  }

  const distinctEntriesAt = (index: number): Set<string> =>
    new Set(logs.flatMap(({ entries }) => entries.get(index)?.detail ?? []))
  const firstConflict = indexes.find((index) => distinctEntriesAt(index).size > 1)
  const logEnds = logs.map(({ entries }) => [...entries.keys()].at(-1) ?? lastIndex)
  const importantIndexes = [firstConflict ?? lastIndex, ...logEnds]

  // Rank the indexes by their distance from an important one. The conflict itself comes before all others, and of two
  // indexes with the same rank, the later one comes first.
  const rank = (index: number): number =>
    index === firstConflict ? -1 : Math.min(...importantIndexes.map((important) => Math.abs(important - index)))
  const bestFirst = indexes.toSorted((a, b) => rank(a) - rank(b) || b - a)

  return bestFirst.slice(0, count).toSorted((a, b) => a - b)
}
