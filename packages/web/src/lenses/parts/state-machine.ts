// Reads a simulated member's key-value store, for the pictures that show its state machine and its snapshots.

import { decodeUtf8 } from 'synod/internal/core'
import { Member } from 'synod/internal/member'
import { rangeOf, ReplicatedStore } from 'synod/internal/store'

/** One version of a key. A write creates a new version, and never changes an old one. */
export interface Version {
  readonly key: string
  readonly value: string
  readonly revision: number
}

export function versionText({ key, value }: Version): string {
  return `${key} = ${value}`
}

/** The visible state of a member's key-value store. */
export interface MachineLook {
  readonly lastApplied: number
  /** The newest version of each key. */
  readonly versions: readonly Version[]
  /** Whether a snapshot is being written to disk. */
  readonly isSaving: boolean
}

export function storeText({ versions }: MachineLook): string {
  return versions.length === 0 ? 'empty' : versions.map(versionText).join(', ')
}

/** As in etcd, the range from `\0` to `\0` means all keys. */
const allKeys = rangeOf(Uint8Array.of(0), { rangeEnd: Uint8Array.of(0) })

/** Reads the store of the object that runs a protocol (`host`). Undefined if that is not a member with a store. */
export function machineOf(host: unknown): MachineLook | undefined {
  if (!(host instanceof Member && host.machine instanceof ReplicatedStore)) return undefined

  const range = host.machine.store.range(allKeys)
  if (range.type === 'error') throw new Error(`The store cannot be read: ${range.message}`)

  const versions = range.kvs.map(({ key, value, modRevision }) => ({
    key: decodeUtf8(key),
    value: decodeUtf8(value),
    revision: modRevision,
  }))
  return { lastApplied: host.applied, versions, isSaving: host.snapshots.taker.busy }
}
