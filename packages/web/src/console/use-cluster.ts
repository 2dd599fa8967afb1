import { useCallback, useEffect, useRef, useState } from 'preact/hooks'
import { Failed, type Api } from './api.ts'
import type { Cluster } from './cluster.ts'

const normalIntervalMs = 1000
/**
 * The interval while the login form is shown, or the browser tab is hidden. A hidden tab does not stop polling, because
 * its title and icon should still show an outage.
 */
const slowIntervalMs = 10_000

const httpUnauthorized = 401

/** What the console currently knows about the cluster. */
interface Connection {
  /** The latest report. If the member stops responding, the report is kept, so that it stays on the screen. */
  readonly cluster?: Cluster | undefined
  readonly needsLogIn?: boolean
  /** The error message, if the latest request has failed. */
  readonly problem?: string
}

interface PolledCluster extends Connection {
  /** Fetches a new report immediately. */
  readonly refresh: () => Promise<void>
  /** Forgets the login and the report at once. It needs no response from the member. */
  readonly logOut: () => void
}

/** Polls the member that serves the console for a report on the cluster. */
export function useCluster(api: Api): PolledCluster {
  const [connection, setConnection] = useState<Connection>({})
  const { needsLogIn = false } = connection
  const logOuts = useRef(0)

  const refresh = useCallback(async () => {
    const logOutsBefore = logOuts.current
    try {
      const cluster = await api.cluster()
      // The user for whom this report was requested may have logged out meanwhile.
      if (logOuts.current === logOutsBefore) setConnection({ cluster })
    } catch (error) {
      setConnection((previous) => afterFailure(previous, error))
    }
  }, [api])

  // `startPolling` returns its own cleanup function.
  useEffect(() => startPolling(refresh, needsLogIn), [refresh, needsLogIn])

  const logOut = (): void => {
    api.logOut()
    logOuts.current++
    setConnection({ needsLogIn: true })
  }

  return { ...connection, refresh, logOut }
}

function afterFailure(previous: Connection, error: unknown): Connection {
  if (!(error instanceof Failed)) return { ...previous, problem: String(error) }

  // A user who has to log in no longer sees the previous report.
  if (error.status === httpUnauthorized) return { needsLogIn: true }
  return { ...previous, problem: error.message }
}

/**
 * Calls `refresh` now, at intervals, and whenever the tab becomes visible. Returns a function that stops the polling.
 */
function startPolling(refresh: () => Promise<void>, needsLogIn: boolean): () => void {
  let nextPollTimer = 0
  let isStopped = false

  const poll = async (): Promise<void> => {
    await refresh()

    // When the tab becomes visible, a poll begins while another is scheduled or in flight. Cancel the other one's
    // timer, or there would be two polling loops from then on.
    clearTimeout(nextPollTimer)
    if (isStopped) return

    const intervalMs = document.hidden || needsLogIn ? slowIntervalMs : normalIntervalMs
    nextPollTimer = setTimeout(() => void poll(), intervalMs)
  }
  const pollIfVisible = (): void => {
    if (!document.hidden) void poll()
  }

  document.addEventListener('visibilitychange', pollIfVisible)
  void poll()

  return () => {
    isStopped = true
    clearTimeout(nextPollTimer)
    document.removeEventListener('visibilitychange', pollIfVisible)
  }
}
