import { MemoryStore } from './memory-store.ts'
import { chunksOf, StoreError } from '../../../../packages/synod/src/replicate/archive/stores/store.ts'
import type {
  ArchiveStore,
  ListOptions,
  ObjectBody,
} from '../../../../packages/synod/src/replicate/archive/stores/store.ts'
import type { StoreCallOptions, StoredObject } from '../../../../packages/synod/src/replicate/archive/stores/store.ts'
import { isUpkeepKey } from './contents.ts'

/**
 * - `down`: every call fails.
 * - `slow`: a call takes seconds.
 * - `hanging`: a call waits until the condition changes.
 * - `full`: puts fail.
 * - `flaky`: a put or a delete may fail, and yet take effect, at once or much later.
 */
export type StoreCondition = 'working' | 'down' | 'slow' | 'hanging' | 'full' | 'flaky'

/** What the store needs from a simulation. */
export interface StoreWorld {
  sleep(milliseconds: number): Promise<void>
  choose(alternatives: number): number
  /** The true time of day. */
  readonly timeOfDay: number
}

export interface StoreChange {
  readonly type: 'put' | 'delete'
  readonly key: string
  /** Whether the caller had given up on it by then. */
  readonly isLate: boolean
}

const latencyMsMax = { usual: 30, slow: 3000, late: 10_000 }
/** Small pages let other calls take effect in the middle of a listing. */
const pageSize = 8

/** An archive's store in simulated time. A change that has been sent takes effect even if its caller is gone. */
export class SimulatedStore implements ArchiveStore {
  readonly url: string = 'simulated:'
  condition: StoreCondition = 'working'
  /** How long each chunk of a streamed object takes. */
  msPerChunk = 0
  /** The objects, without delays or faults. */
  readonly contents: MemoryStore = new MemoryStore()
  /** The number of puts and deletes so far, including those that have failed, but not those of the lease. */
  uploads = 0
  /** Is called for each change, and must call `apply` to make it. */
  aroundChange: (change: StoreChange, apply: () => void) => void = (_, apply) => apply()
  /** When each object was written. */
  readonly modifiedAt: Map<string, number> = new Map()
  private readonly world: () => StoreWorld

  /** `world` is a function, because the store must exist before the cluster does. */
  constructor(world: () => StoreWorld) {
    this.world = world
  }

  /** Returns what would be left if the cluster were lost now. */
  copy(): MemoryStore {
    const copy = new MemoryStore()
    for (const [key, bytes] of this.contents.objects) copy.objects.set(key, bytes)
    return copy
  }

  async put(key: string, body: ObjectBody, { signal }: StoreCallOptions = {}): Promise<void> {
    const chunks: Uint8Array[] = []
    for await (const chunk of chunksOf(body)) {
      chunks.push(chunk)
      if (chunks.length > 1 && this.msPerChunk > 0) await this.world().sleep(this.msPerChunk)
    }

    await this.change('put', key, signal, () => {
      this.contents.objects.set(key, Buffer.concat(chunks))
      this.modifiedAt.set(key, this.world().timeOfDay)
    })
  }

  async delete(key: string, { signal }: StoreCallOptions = {}): Promise<void> {
    await this.change('delete', key, signal, () => this.contents.objects.delete(key))
  }

  async *get(key: string, { signal }: StoreCallOptions = {}): AsyncIterable<Uint8Array> {
    await this.call(signal, () => undefined)
    yield* this.contents.get(key)
  }

  async *list(prefix: string, { after = '', signal }: ListOptions = {}): AsyncIterable<StoredObject> {
    for (let last: string | undefined = after; last !== undefined;) {
      await this.call(signal, () => undefined)
      const page = this.pageAfter(prefix, last)
      yield* page
      last = page[pageSize - 1]?.key
    }
  }

  private pageAfter(prefix: string, after: string): StoredObject[] {
    const { objects } = this.contents
    const keys = [...objects.keys()].filter((key) => key.startsWith(prefix) && key > after).toSorted()
    return keys
      .slice(0, pageSize)
      .map((key) => ({ key, size: objects.get(key)?.length ?? 0, modifiedAt: this.modifiedAt.get(key) ?? 0 }))
  }

  private async change(
    type: StoreChange['type'],
    key: string,
    signal: AbortSignal | undefined,
    apply: () => void,
  ): Promise<void> {
    if (!isUpkeepKey(key)) this.uploads++

    const world = this.world()
    const takeEffect = (isLate: boolean): void => this.aroundChange({ type, key, isLate }, apply)

    await this.call(signal, () => {
      if (this.condition === 'full' && type === 'put') throw failure('is full')
      const fails = this.condition === 'flaky' && world.choose(2) === 0
      if (!fails) return takeEffect(signal?.aborted === true)

      const delayMs = world.choose(2) * world.choose(latencyMsMax.late)
      void world.sleep(delayMs).then(() => takeEffect(true))
      throw failure('has not responded')
    })
  }

  /** Runs `serve` after a delay. An abort ends only the caller's wait. */
  private async call(signal: AbortSignal | undefined, serve: () => void): Promise<void> {
    signal?.throwIfAborted()

    return new Promise((resolve, reject) => {
      const abort = (): void => reject(signal?.reason as Error)
      signal?.addEventListener('abort', abort)

      const response = this.respond(serve).finally(() => signal?.removeEventListener('abort', abort))
      response.then(resolve, reject)
    })
  }

  private async respond(serve: () => void): Promise<void> {
    const world = this.world()
    await world.sleep(world.choose(this.condition === 'slow' ? latencyMsMax.slow : latencyMsMax.usual))
    while (this.condition === 'hanging') await world.sleep(500)

    if (this.condition === 'down') throw failure('is down')
    serve()
  }
}

function failure(problem: string): StoreError {
  return new StoreError('unavailable', `the simulated store ${problem}`)
}
