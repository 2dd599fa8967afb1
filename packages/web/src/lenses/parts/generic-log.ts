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
  readonly entries: ReadonlyMap<number, LogEntry>
  /** The commit index, if the state has one. */
  readonly committed: number | undefined
}

/**
 * Finds a field called `log` or `entries`, which is either an array or an object whose keys are indexes. Undefined if
 * the state has no such field.
 */
export function logIn(state: unknown): FoundLog | undefined {
  const [field, log] = fieldsOf(state).find(([name]) => name === 'log' || name === 'entries') ?? []
  const items = fieldsOf(log)
  if (field === undefined || typeof log !== 'object' || items.some(([key]) => !/^\d+$/.test(key))) return undefined

  // Indexes start at 1, so an array's positions are shifted, unless it begins with a placeholder of term 0.
  const indexOffset = Array.isArray(log) && numberIn(log[0], termNames) !== 0 ? 1 : 0
  const entries = items.flatMap(([key, item]) =>
    item === null ? [] : [[Number(key) + indexOffset, entryOf(item)] as const],
  )
  return { field, entries: new Map(entries), committed: numberIn(state, /^commit(ted)?(Index|Length)?$/) }
}

const termNames = /^(term|ballot|view|epoch)$/

function entryOf(item: unknown): LogEntry {
  const command =
    typeof item === 'object' ? Object.fromEntries(fieldsOf(item).filter(([name]) => !termNames.test(name))) : item
  return { term: numberIn(item, termNames), text: wordsOf(command).join(' ') || 'no-op', detail: JSON.stringify(item) }
}

/** Lists the values without their names, `type` first. A client's request is shown by its operation. */
export function wordsOf(value: unknown): string[] {
  if (value === null || value === undefined) return []
  if (typeof value !== 'object') return [typeof value === 'string' ? value : JSON.stringify(value)]
  if ('operation' in value) return wordsOf(value.operation)

  const { type, ...others } = value as Readonly<Record<string, unknown>>
  return [type, ...Object.values(others)].flatMap(wordsOf)
}

/** Returns the first number among the fields with such a name. */
export function numberIn(value: unknown, names: RegExp): number | undefined {
  return fieldsOf(value).flatMap(([name, field]) => (names.test(name) && typeof field === 'number' ? field : []))[0]
}

export function fieldsOf(value: unknown): [name: string, value: unknown][] {
  return typeof value === 'object' && value !== null ? Object.entries(value) : []
}

/**
 * Chooses the `count` indexes that are closest to the first conflict between the logs, or to the end of a log. Among
 * equally close ones, the later wins. If the logs are short, the result continues past their ends.
 */
export function shownIndexes(logs: readonly FoundLog[], count: number): readonly number[] {
  const indexes = [...new Set(logs.flatMap(({ entries }) => [...entries.keys()]))].toSorted((a, b) => a - b)
  const last = indexes.at(-1) ?? 0
  if (indexes.length <= count) {
    const padding = Array.from({ length: count - indexes.length }, (_, i) => last + i + 1)
    return [...indexes, ...padding]
  }

  const versionsAt = (index: number): Set<string> =>
    new Set(logs.flatMap(({ entries }) => entries.get(index)?.detail ?? []))
  const conflict = indexes.find((index) => versionsAt(index).size > 1)
  const anchors = [conflict ?? last, ...logs.map(({ entries }) => [...entries.keys()].at(-1) ?? last)]
  const distance = (index: number): number =>
    index === conflict ? -1 : Math.min(...anchors.map((anchor) => Math.abs(anchor - index)))

  return indexes
    .toSorted((a, b) => distance(a) - distance(b) || b - a)
    .slice(0, count)
    .toSorted((a, b) => a - b)
}
