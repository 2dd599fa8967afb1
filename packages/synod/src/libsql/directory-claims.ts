/**
 * Knows which data directories the clients in this process use. Programs call `close` without awaiting it, as
 * `@libsql/client` lets them, and then open the database again. The new client must wait for the old one's member to
 * stop, instead of finding the directory locked.
 *
 * @module
 */
import { sharedWeakMap } from '../core/index.ts'
import { StartFailed } from '../runtime/index.ts'

/** A client that uses a directory. Other copies of Synod read this too, so its fields must not change. */
export interface Claimant {
  readonly isStopping: boolean
  /** Resolves once the claim has been released. */
  readonly stopped: Promise<void>
}

/** The claims by absolute path. Hot reloading may load this module again, so all copies share the map. */
function claims(): Map<string, Claimant> {
  const shared = sharedWeakMap<object, Map<string, Claimant>>('libsqlDirectories')
  const map = shared.get(globalThis) ?? new Map<string, Claimant>()
  shared.set(globalThis, map)
  return map
}

/** Waits for earlier clients that are stopping. Throws `StartFailed` if an open client has the directory. */
export async function claimDirectory(directory: string, claimant: Claimant): Promise<void> {
  for (let holder = claims().get(directory); holder !== undefined; holder = claims().get(directory)) {
    if (!holder.isStopping) throw inUse(directory)
    await holder.stopped
  }
  claims().set(directory, claimant)
}

export function releaseDirectory(directory: string, claimant: Claimant): void {
  if (claims().get(directory) === claimant) claims().delete(directory)
}

function inUse(directory: string): StartFailed {
  const message =
    `${directory} is in use by another client in this process: share that client, or close it first. With hot ` +
    'reloading, keep the client in `globalThis`'
  return new StartFailed(message, { code: 'locked', directory, pid: process.pid })
}
