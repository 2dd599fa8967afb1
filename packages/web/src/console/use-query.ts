import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { Failed } from './api.ts'

export interface Query<Data> {
  /** The last result. It stays while a later read is in progress, or has failed. */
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

/** After a read, the query pauses this many times as long as the read took, so that it cannot overload the member. */
const restFactor = 5
const restMaxMs = 30_000
/** The pause after a failed read. */
const retryMs = 2000
/** How often to check whether another read is due. */
const checkMs = 250

/** Wraps any unexpected error, so that the views have only one type of error to show. */
function asFailed(error: unknown): Failed {
  if (error instanceof Failed) return error

  const noHttpStatus = 0
  const isOutcomeUnknown = false
  return new Failed(String(error), noHttpStatus, isOutcomeUnknown)
}

/**
 * The hook with which the console's views load their data. It keeps the result of `read` up to date while the page is
 * visible: a timer checks whether the result may be stale, and reads again once the pause after the last read is over.
 */
export function useQuery<Data>(read: (signal: AbortSignal) => Promise<Data>, options: QueryOptions): Query<Data> {
  const { name, intervalMs = 0, delayMs = 0 } = options
  const [state, setState] = useState<{ name: string; data?: Data | undefined; error?: Failed }>({ name })

  // The effect below is set up once for each `name`, and would otherwise keep using that render's `read` and version.
  const latest = useRef({ read, version: options.version })
  useLayoutEffect(() => {
    latest.current = { read, version: options.version }
  })
  // The effect puts its `readNow` here, so that the caller can trigger it.
  const refresh = useRef(async (): Promise<void> => {})

  useEffect(() => {
    const lifetime = new AbortController()
    // `refresh` can start a read while another is in flight, so responses may arrive out of order. To detect that, the
    // reads are numbered from 1.
    let lastStarted = 0
    let lastShown = 0
    let inFlight = 0
    // The time at which the current pause ends.
    let notBefore = performance.now() + delayMs
    // The version for which the shown result was read. It is undefined after a failure, and if the query has no
    // version. In both cases the result never counts as current, so the read is repeated.
    let shownVersion: string | undefined

    const readNow = async (): Promise<void> => {
      const readNumber = ++lastStarted
      const began = performance.now()
      const { version } = latest.current

      inFlight++
      const outcome = await latest.current.read(lifetime.signal).then(
        (data) => ({ data }),
        (error: unknown) => ({ error: asFailed(error) }),
      )
      inFlight--

      // Drop the response if the query has ended, or if a newer response is already shown.
      if (lifetime.signal.aborted || readNumber < lastShown) return
      lastShown = readNumber

      const now = performance.now()
      const restMs = 'error' in outcome ? retryMs : Math.min(restMaxMs, restFactor * (now - began))
      notBefore = now + Math.max(intervalMs, restMs)
      shownVersion = 'error' in outcome ? undefined : version
      // After a failure, the earlier data stays beside the error, unless it belongs to another `name`.
      setState((before) => ({ name, data: before.name === name ? before.data : undefined, ...outcome }))
    }

    const readIfDue = (): void => {
      const isCurrent = shownVersion !== undefined && shownVersion === latest.current.version
      // The first read always happens. Later ones wait while the browser tab is hidden.
      const isWanted = lastStarted === 0 || (!isCurrent && !document.hidden)
      if (isWanted && inFlight === 0 && performance.now() >= notBefore) void readNow()
    }

    refresh.current = readNow
    const timer = setInterval(readIfDue, checkMs)
    readIfDue()

    return () => {
      lifetime.abort()
      clearInterval(timer)
    }
  }, [name, intervalMs, delayMs])

  // Just after `name` has changed, the state still holds the result for the old one.
  const { data, error } = state.name === name ? state : { data: undefined, error: undefined }
  return { data, error, refresh: async () => refresh.current() }
}
