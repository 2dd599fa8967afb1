import { useLayoutEffect, useState } from 'preact/hooks'
import type { Api, Failed, KeyValue, RangeResponse } from './api.ts'
import { permissionsVersion, storeVersion, type Cluster } from './cluster.ts'
import type { Base64 } from './bytes.ts'
import { mayChange } from './permissions.ts'
import { useQuery } from './use-query.ts'

// The hooks with which the Keys tab's detail pane follows one key and the user's permission to change it.

interface StoredKey {
  /** The key with its value. Undefined if the key does not exist, or has not been read yet. */
  readonly kv: KeyValue | undefined
  readonly isLoaded: boolean
  readonly error: Failed | undefined
  /** Reads the key again at once. */
  readonly refresh: () => Promise<void>
}

/** Reads a key, and reads it again whenever the store changes. */
export function useStoredKey(api: Api, cluster: Cluster, name: Base64): StoredKey {
  const read = async (): Promise<RangeResponse> => api.range({ key: name })
  const { data, error, refresh } = useQuery(read, { name, version: storeVersion(cluster) })
  return { kv: data?.kvs?.[0], isLoaded: data !== undefined, error, refresh }
}

/** Returns `kv`, or its last value while it is undefined. The returned function replaces that remembered value. */
export function useLastSeen(
  kv: KeyValue | undefined,
): readonly [KeyValue | undefined, (found: KeyValue | undefined) => void] {
  const [lastSeen, setLastSeen] = useState(kv)
  useLayoutEffect(() => setLastSeen((before) => kv ?? before), [kv])
  return [kv ?? lastSeen, setLastSeen]
}

export interface WritePermission {
  /** Whether the pane offers to change the key. */
  readonly mayWrite: boolean
  /** The console allows writes, but the user's roles do not allow writing this key. */
  readonly isDeniedToUser: boolean
}

/** Reads the user's permission for a key. It is read again whenever users or roles change. */
export function useWritePermission(api: Api, cluster: Cluster, name: Base64): WritePermission {
  const read = async (): Promise<boolean> => mayChange(api, cluster.user, name)
  const { data: isAllowed, error } = useQuery(read, { name, version: permissionsVersion(cluster) })

  // While the permission is loading, the pane offers no changes. If it cannot be read, the user may try to write,
  // because the member checks the permission in any case.
  const isUnreadable = error !== undefined
  return {
    mayWrite: cluster.mayWrite && (isAllowed ?? isUnreadable),
    isDeniedToUser: cluster.mayWrite && isAllowed === false,
  }
}
