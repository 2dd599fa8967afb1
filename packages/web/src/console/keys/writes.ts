// The console's writes. Each is a transaction that succeeds only if the key is still at the revision that the user saw.

import { Failed, type Api, type KeyValue } from '../api.ts'
import type { Base64 } from '../bytes.ts'
import { capitalized } from '../format.ts'

/** Returns the key's mod revision, or `0` if the key does not exist. */
export function revisionOf(kv: KeyValue | undefined): string {
  return kv?.mod_revision ?? '0'
}

/** A comparison that holds if the key is still at this revision. */
function unchangedSince(key: Base64, revision: string): object[] {
  return [{ key, target: 'MOD', result: 'EQUAL', mod_revision: revision }]
}

/**
 * Writes the value if the key is still at this revision. Returns the key's revision with that value, or undefined if
 * another client has changed or deleted it.
 */
export async function save(
  api: Pick<Api, 'txn' | 'range'>,
  key: Base64,
  value: Base64,
  revision: string,
): Promise<string | undefined> {
  // Without `ignore_lease`, a put would detach the key from its lease. A new key has no lease.
  const lease = revision === '0' ? {} : { ignore_lease: true }
  const success = [{ request_put: { key, value, ...lease } }]
  const { succeeded = false, header } = await api.txn({ compare: unchangedSince(key, revision), success })
  if (succeeded) return header.revision

  const { kvs: [kv] = [] } = await api.range({ key })
  // The key has changed, but perhaps by the user's own earlier attempt, whose response was lost. So if the key already
  // has the wanted value, the save counts as a success.
  return kv !== undefined && (kv.value ?? '') === value ? kv.mod_revision : undefined
}

export interface Outcome {
  /**
   * The `revisionOf` the key after the write. Undefined if the write was not applied, or if that is unknown. `message`
   * tells these apart.
   */
  readonly revision: string | undefined
  readonly message: string
}

/**
 * Runs a conditional write, and tells the user whether it was applied, was rejected, or has an unknown outcome. `write`
 * returns undefined if its condition failed. `done` is the verb for the message, as in "Saved." or "Not saved: …", and
 * `conflict` is the reason that is given for a failed condition.
 */
export async function attempt(
  done: 'saved' | 'deleted' | 'restored',
  write: () => Promise<string | undefined>,
  conflict = 'another client has changed this key',
): Promise<Outcome> {
  try {
    const revision = await write()
    return { revision, message: revision === undefined ? `Not ${done}: ${conflict}.` : `${capitalized(done)}.` }
  } catch (error) {
    if (!(error instanceof Failed)) throw error

    const unknown = `The key may or may not have been ${done}: ${error.message}. It is safe to try again.`
    return { revision: undefined, message: error.isUnknown ? unknown : `Not ${done}: ${error.message}.` }
  }
}

/** Deletes the key if it is still at this revision. Returns the revision of a missing key, or else undefined. */
export async function remove(api: Pick<Api, 'txn'>, key: Base64, revision: string): Promise<string | undefined> {
  const success = [{ request_delete_range: { key } }]
  const { succeeded = false } = await api.txn({ compare: unchangedSince(key, revision), success })
  return succeeded ? revisionOf(undefined) : undefined
}
