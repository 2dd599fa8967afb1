// The store keeps keys and their changes in typed arrays, not in objects, and refers to them by these numbers.

/**
 * Identifies a key by the offset of its record, in units of 8 bytes. 0 means no key. IDs of removed keys are reused.
 */
export type KeyId = number

/** Identifies a change by its position in the log, counted from 1. 0 means no change. */
export type Place = number

/** One change to one key, as it is added to the log. */
export interface Change {
  /** The key's bytes. */
  readonly bytes: Uint8Array
  /** 0 if the store does not know the key yet. */
  readonly key: KeyId
  /** The revision of the store, shared by all changes of one transaction. */
  readonly modRevision: number
  /** The position of the change within its revision. */
  readonly position: number
  /** The revision at which the key was created, or 0 if this change deletes it. */
  readonly createRevision: number
  /** The number of puts since the key was created, or 0 if this change deletes it. */
  readonly version: number
  /** The ID of the lease that the key is attached to, or 0 if there is none. */
  readonly lease: bigint
  readonly value: Uint8Array
}
