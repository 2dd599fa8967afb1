import { useCallback, useEffect, useState } from 'preact/hooks'
import { Failed, type Api, type Cluster } from './api.ts'

/** A hidden tab keeps polling, so that its title and icon show an outage. */
const intervalMs = { visible: 1000, hidden: 10_000 }

interface Connection {
  /** The last response. It stays if the member stops responding. */
  readonly cluster?: Cluster | undefined
  readonly needsLogIn?: boolean
  /** Why the last request failed. */
  readonly problem?: string
}

/** Polls the member that serves the console for the state of the cluster. `refresh` asks at once. */
export function useCluster(api: Api): readonly [Connection, refresh: () => Promise<void>] {
  const [connection, setConnection] = useState<Connection>({})
  const { needsLogIn = false } = connection

  const refresh = useCallback(async () => {
    try {
      setConnection({ cluster: await api.cluster() })
    } catch (error) {
      const { status, message } = error instanceof Failed ? error : new Failed(String(error), 0, false)
      // Status 401 asks for a login, and drops the last report. Any other failure keeps it on the screen.
      setConnection((before) => (status === 401 ? { needsLogIn: true } : { ...before, problem: message }))
    }
  }, [api])

  useEffect(() => {
    let timer = 0
    let isStopped = false
    const poll = async (): Promise<void> => {
      await refresh()
      // `onVisible` may have started a second poll. Only one timer must remain.
      clearTimeout(timer)
      const ms = document.hidden || needsLogIn ? intervalMs.hidden : intervalMs.visible
      if (!isStopped) timer = setTimeout(() => void poll(), ms)
    }
    const onVisible = (): void => {
      if (!document.hidden) void poll()
    }

    document.addEventListener('visibilitychange', onVisible)
    void poll()

    return () => {
      isStopped = true
      clearTimeout(timer)
      document.removeEventListener('visibilitychange', onVisible)
    }
  }, [refresh, needsLogIn])

  return [connection, refresh]
}
