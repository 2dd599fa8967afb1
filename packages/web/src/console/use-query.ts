import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { Failed } from './api.ts'
import { QueryReader, type QuerySource } from './query-reader.ts'

export interface Query<Data> {
  /** The last result. It stays while a later read is in progress, or has failed, unless the user may not read it. */
  readonly data: Data | undefined
  readonly error: Failed | undefined
  /** Reads again at once. Resolves when the result is shown. */
  readonly refresh: () => Promise<void>
}

interface QueryOptions {
  /** Identifies what is read, such as a key. When it changes, the old result is discarded and its read is aborted. */
  readonly name: string
  /**
   * Identifies the state of the data, such as the store's revision. If it is given, the read is repeated only after it
   * has changed, or after a failure. Without it, the read is repeated indefinitely.
   */
  readonly version?: string
  /** The shortest pause between two reads. */
  readonly intervalMs?: number
  /** How long to wait before the first read, while the user may still be typing. */
  readonly delayMs?: number
}

/** How often to check whether another read is due. */
const checkMs = 250

/**
 * The hook with which the console's views load their data. It keeps the result of `read` up to date while the page is
 * visible: a timer checks whether the result may be stale, and reads again once the pause after the last read is over.
 */
export function useQuery<Data>(read: (signal: AbortSignal) => Promise<Data>, options: QueryOptions): Query<Data> {
  const { name, intervalMs = 0, delayMs = 0 } = options
  const [state, setState] = useState<{ name: string; data?: Data | undefined; error?: Failed }>({ name })

  // The effect below is set up once for each `name`, and would otherwise keep using that render's `read` and version.
  const latest = useRef<QuerySource<Data>>({ read, version: options.version })
  useLayoutEffect(() => {
    latest.current = { read, version: options.version }
  })
  const currentReader = useRef<QueryReader<Data>>(null)

  useEffect(() => {
    const reader = new QueryReader<Data>({
      source: () => latest.current,
      // After a failure, the earlier data stays beside the error, unless it belongs to another `name`, or the user has
      // lost the permission to see it.
      show: (outcome) => {
        const isForbidden = 'error' in outcome && outcome.error.isForbidden
        setState((before) => ({
          name,
          data: before.name === name && !isForbidden ? before.data : undefined,
          ...outcome,
        }))
      },
      intervalMs,
      delayMs,
    })
    currentReader.current = reader
    const timer = setInterval(() => reader.readIfDue(), checkMs)
    reader.readIfDue()

    return () => {
      reader.stop()
      clearInterval(timer)
    }
  }, [name, intervalMs, delayMs])

  // Just after `name` has changed, the state still holds the result for the old one.
  const { data, error } = state.name === name ? state : { data: undefined, error: undefined }
  return { data, error, refresh: async () => currentReader.current?.readNow() }
}
