import zlib from 'node:zlib'
import { refuseRealIo } from './real-io.ts'
import { redirectMethod } from './redirect.ts'
import { setImmediateIn } from './timers.ts'

/** The native object that does the work of a compression stream. Node.js keeps it in the stream's `_handle`. */
interface Codec {
  writeSync(...values: unknown[]): void
}

/**
 * Each native class serves several kinds of stream, and this lists one kind for each class. `Gunzip` stands for
 * `zlib.createGunzip`. Node.js 20 lacks the two for Zstandard.
 */
const streamKinds = ['Gunzip', 'BrotliCompress', 'BrotliDecompress', 'ZstdCompress', 'ZstdDecompress']

/** Node.js does not export the native classes, so this creates a stream of each kind to find their prototypes. */
function codecPrototypes(): Codec[] {
  return streamKinds.flatMap((kind) => {
    const create = Reflect.get(zlib, `create${kind}`) as (() => zlib.Gzip) | undefined
    if (create === undefined) return []

    const stream = create()
    const prototype = Object.getPrototypeOf(Reflect.get(stream, '_handle')) as Codec
    stream.destroy()
    return [prototype]
  })
}

/**
 * Makes `node:zlib` deterministic in a simulated process. A codec's `write` normally runs in the thread pool, and
 * completes in real time. We call `writeSync` instead, and report the completion in a simulated immediate.
 */
export function redirectZlib(): void {
  // `write` takes no callback. Node.js passes a single one to the codec's `init`, for all writes, so we save it there.
  const callbacks = new WeakMap<Codec, () => void>()
  for (const prototype of codecPrototypes()) {
    redirectMethod(prototype, 'init', ({ self, original }, ...values: unknown[]) => {
      callbacks.set(self, values.find((value) => typeof value === 'function') as () => void)
      return original(...values)
    })

    redirectMethod(prototype, 'write', ({ process, self }, ...values) => {
      // We have seen no `init` if the stream was created outside the simulation. `refuseRealIo` then throws.
      const callback =
        callbacks.get(self) ??
        refuseRealIo(process, 'a zlib stream from outside the simulation', 'Create it in the process that uses it')

      self.writeSync(...values)
      setImmediateIn(process, callback.bind(self))
    })
  }
}
