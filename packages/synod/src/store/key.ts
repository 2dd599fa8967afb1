// For speed and size, the store keeps its data in typed arrays, not in objects. A table has one record for each key,
// and the revision log lists all changes to keys in order. Both are referred to by plain numbers.

/**
 * Identifies a key by the offset of its record in the table, in units of 8 bytes. 0 means no key. The ID of a removed
 * key is reused.
 */
export type KeyId = number

/** Identifies a change by its position in the revision log, counted from 1. 0 means no change. */
export type Place = number

/** One change to one key, as it is added to the revision log. */
export interface Change {
  /** The key itself. */
  readonly bytes: Uint8Array
  /** The key's ID, or 0 if the table has no record of the key yet. */
  readonly key: KeyId
  /** The revision of the store, shared by all changes of one transaction. */
  readonly modRevision: number
  /** Orders the changes of one revision among themselves. */
  readonly position: number
  /** The revision at which the key was created, or 0 if this change deletes it. */
  readonly createRevision: number
  /** The number of puts since the key was created, or 0 if this change deletes it. */
  readonly version: number
  /** The ID of the lease that the key is attached to, or 0 if there is none. */
  readonly lease: bigint
  readonly value: Uint8Array
}
