import { useCallback, useEffect, useState } from 'preact/hooks'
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

/**
 * Polls the member that serves the console for a report on the cluster. Returns the current result, and a function that
 * fetches a new report immediately.
 */
export function useCluster(api: Api): readonly [Connection, refresh: () => Promise<void>] {
  const [connection, setConnection] = useState<Connection>({})
  const { needsLogIn = false } = connection

  const refresh = useCallback(async () => {
    try {
      setConnection({ cluster: await api.cluster() })
    } catch (error) {
      setConnection((previous) => afterFailure(previous, error))
    }
  }, [api])

  // `startPolling` returns its own cleanup function.
  useEffect(() => startPolling(refresh, needsLogIn), [refresh, needsLogIn])

  return [connection, refresh]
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
