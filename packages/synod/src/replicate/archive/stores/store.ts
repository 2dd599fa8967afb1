/**
 * The interface between the archive and the place where its objects are kept.
 *
 * @module
 */

/** An object in a listing. */
export interface StoredObject {
  readonly key: string
  /** The size in bytes. */
  readonly size: number
  /** When the object was written, in milliseconds since 1970 by the store's clock. Absent if it has none. */
  readonly modifiedAt?: number
}

/** The contents of a new object. The store may keep a chunk, so the caller must not change it afterward. */
export type ObjectBody = Uint8Array | Iterable<Uint8Array> | AsyncIterable<Uint8Array>

export interface StoreCallOptions {
  /** Ends the call, which then throws the signal's reason. An aborted `put` or `delete` may still take effect. */
  readonly signal?: AbortSignal | undefined
}

export interface PutOptions extends StoreCallOptions {
  /** Roughly the size of a large body. */
  readonly expectedBytes?: number | undefined
}

export interface ListOptions extends StoreCallOptions {
  /** Lists only the keys that sort after this text. It need not be a key. */
  readonly after?: string | undefined
}

/**
 * A flat set of objects. There are no locks and no conditional writes.
 *
 * A key consists of names joined by `/`. A name has letters, digits, `.`, `_` and `-`, and does not start with a dot.
 * No key may be the folder of another key. A failure of the store is thrown as a `StoreError`.
 */
export interface ArchiveStore {
  /** The store's URL, for messages. It contains no credentials. */
  readonly url: string
  /**
   * Creates or replaces an object, and resolves once it is durable. Readers see all of it or nothing. If `body` throws,
   * nothing is stored, and its error is passed on. After a `StoreError`, the object may or may not have been stored.
   */
  put(key: string, body: ObjectBody, options?: PutOptions): Promise<void>
  /** Reads an object in chunks. If there is none, the iteration throws a `StoreError` with the code `missing`. */
  get(key: string, options?: StoreCallOptions): AsyncIterable<Uint8Array>
  /**
   * Lists the objects whose keys start with `prefix`, in ascending order of keys. Pages are fetched as the caller
   * iterates. A store that is not there throws, and never looks empty.
   */
  list(prefix: string, options?: ListOptions): AsyncIterable<StoredObject>
  /** Deletes an object. It succeeds if there is none. */
  delete(key: string, options?: StoreCallOptions): Promise<void>
}

/**
 * - `missing`: the store works, but has no such object.
 * - `unavailable`: the store is down, full or absent, or refuses the credentials. A later call may succeed.
 * - `misconfigured`: the store cannot be opened with this URL, environment or installation.
 */
export type StoreErrorCode = 'missing' | 'unavailable' | 'misconfigured'

/** A failure of an `ArchiveStore`. Its message names the store, and never contains a credential. */
export class StoreError extends Error {
  override readonly name = 'StoreError'
  readonly code: StoreErrorCode

  constructor(code: StoreErrorCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
    this.code = code
  }
}

/** The error of a `get` whose object does not exist. */
export function missingObject(store: ArchiveStore, key: string): StoreError {
  return new StoreError('missing', `the archive ${store.url} has no object ${key}`)
}

/** Whether `key` is valid. A listing leaves out all other objects, because Synod cannot have written them. */
export function isKey(key: string): boolean {
  return key.split('/').every((name) => /^[\w-][\w.-]*$/.test(name))
}

/** Throws unless `key` is valid. */
export function checkKey(key: string): void {
  if (!isKey(key)) throw new TypeError(`${JSON.stringify(key)} is not a valid key for an archive's object`)
}

/** Returns the chunks of any kind of body. */
export function chunksOf(body: ObjectBody): Iterable<Uint8Array> | AsyncIterable<Uint8Array> {
  return ArrayBuffer.isView(body) ? [body] : body
}
