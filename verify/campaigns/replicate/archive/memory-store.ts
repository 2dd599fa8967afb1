import {
  type ArchiveStore,
  checkKey,
  chunksOf,
  type ListOptions,
  missingObject,
  type ObjectBody,
  type StoreCallOptions,
  type StoredObject,
} from '../../../../packages/synod/src/replicate/archive/stores/store.ts'

/**
 * A store in memory, for tests and simulations. It uses no timers and no I/O, so it is deterministic. To add delays or
 * faults, extend it.
 */
export class MemoryStore implements ArchiveStore {
  readonly url: string = 'memory:'
  /** The objects by key. A test may change them, to simulate damage. */
  readonly objects: Map<string, Uint8Array> = new Map()

  async put(key: string, body: ObjectBody, { signal }: StoreCallOptions = {}): Promise<void> {
    checkKey(key)

    const chunks: Uint8Array[] = []
    for await (const chunk of chunksOf(body)) {
      signal?.throwIfAborted()
      chunks.push(chunk)
    }

    signal?.throwIfAborted()
    this.objects.set(key, new Uint8Array(Buffer.concat(chunks)))
  }

  async *get(key: string, { signal }: StoreCallOptions = {}): AsyncIterable<Uint8Array> {
    checkKey(key)
    signal?.throwIfAborted()

    const bytes = this.objects.get(key)
    if (bytes === undefined) throw missingObject(this, key)
    yield bytes.slice()
  }

  async *list(prefix: string, { after = '', signal }: ListOptions = {}): AsyncIterable<StoredObject> {
    signal?.throwIfAborted()

    const listed = [...this.objects].filter(([key]) => key.startsWith(prefix) && key > after)
    const objects = listed.map(([key, bytes]) => ({ key, size: bytes.length }))
    yield* objects.toSorted((a, b) => (a.key < b.key ? -1 : 1))
  }

  async delete(key: string, { signal }: StoreCallOptions = {}): Promise<void> {
    checkKey(key)
    signal?.throwIfAborted()

    this.objects.delete(key)
  }
}
