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
  /** What is read. A change discards the result and aborts the read in progress. */
  readonly name: string
  /** If given, the read is repeated only when this has changed, or after a failure. */
  readonly version?: string
  readonly intervalMs?: number
  /** How long to wait before the first read, while the user may still be typing. */
  readonly delayMs?: number
}

/** A read is followed by a pause this many times as long, so that an open page cannot overload its member. */
const restFactor = 5
const restMaxMs = 30_000
/** The pause after a failed read. */
const retryMs = 2000
/** How often to check whether another read is due. */
const checkMs = 250

/**
 * The hook with which the console's views load their data. It keeps the result of `read` up to date while the page is
 * visible: a timer checks whether the result may be stale, and reads again once the pause after the last read is over.
 */
export function useQuery<Data>(read: (signal: AbortSignal) => Promise<Data>, options: QueryOptions): Query<Data> {
  const { name, intervalMs = 0, delayMs = 0 } = options
  const [state, setState] = useState<{ name: string; data?: Data | undefined; error?: Failed }>({ name })

  // The effect below outlives a render, so it takes the newest `read` and version from here.
  const latest = useRef({ read, version: options.version })
  useLayoutEffect(() => {
    latest.current = { read, version: options.version }
  })
  const refresh = useRef(async (): Promise<void> => {})

  useEffect(() => {
    const closed = new AbortController()
    // Reads are numbered from 1, in the order in which they start. These are the latest to start and to be shown.
    let lastStarted = 0
    let lastShown = 0
    let inFlight = 0
    let notBefore = performance.now() + delayMs
    // The version of the result that is shown. Undefined after a failure or without versions, so that reads repeat.
    let readVersion: string | undefined

    const run = async (): Promise<void> => {
      const readNumber = ++lastStarted
      const began = performance.now()
      const { version } = latest.current

      inFlight++
      const outcome = await latest.current.read(closed.signal).then(
        (data) => ({ data }),
        (error: unknown) => ({ error: error instanceof Failed ? error : new Failed(String(error), 0, false) }),
      )
      inFlight--

      // A response that was overtaken is older than the one shown.
      if (closed.signal.aborted || readNumber < lastShown) return
      lastShown = readNumber

      const now = performance.now()
      const restMs = 'error' in outcome ? retryMs : Math.min(restMaxMs, restFactor * (now - began))
      notBefore = now + Math.max(intervalMs, restMs)
      readVersion = 'error' in outcome ? undefined : version
      setState((before) => ({ name, data: before.name === name ? before.data : undefined, ...outcome }))
    }

    const check = (): void => {
      const isCurrent = readVersion !== undefined && readVersion === latest.current.version
      const isWanted = lastStarted === 0 || (!isCurrent && !document.hidden)
      if (isWanted && inFlight === 0 && performance.now() >= notBefore) void run()
    }

    refresh.current = run
    const timer = setInterval(check, checkMs)
    check()

    return () => {
      closed.abort()
      clearInterval(timer)
    }
  }, [name, intervalMs, delayMs])

  // Just after `name` has changed, the state still holds the result for the old one.
  const { data, error } = state.name === name ? state : { data: undefined, error: undefined }
  return { data, error, refresh: async () => refresh.current() }
}
