import zlib from 'node:zlib'
import { refuseRealIo } from './real-io.ts'
import { redirectMethod } from './redirect.ts'
import { setImmediateIn } from './timers.ts'

/** The native half of a compression stream. */
interface Codec {
  writeSync(...values: unknown[]): void
}

/** One kind of stream for each native class, named as in `zlib.createGunzip`. Node.js 20 has no Zstandard. */
const factories = ['Gunzip', 'BrotliCompress', 'BrotliDecompress', 'ZstdCompress', 'ZstdDecompress']

/** Node.js does not export the native classes, so this creates a stream of each kind to find their prototypes. */
function codecPrototypes(): Codec[] {
  return factories.flatMap((name) => {
    const stream = (Reflect.get(zlib, `create${name}`) as (() => zlib.Gzip) | undefined)?.()
    if (stream === undefined) return []

    const prototype = Object.getPrototypeOf(Reflect.get(stream, '_handle')) as Codec
    stream.destroy()
    return [prototype]
  })
}

/**
 * Makes `node:zlib` deterministic in a simulated process. Asynchronous compression runs at once instead of in the
 * thread pool, and reports its result in a simulated immediate.
 */
export function redirectZlib(): void {
  // Node.js gives each codec one callback in `init`, which the codec calls whenever a write has completed.
  const callbacks = new WeakMap<Codec, () => void>()
  for (const prototype of codecPrototypes()) {
    redirectMethod(prototype, 'init', ({ self, original }, ...values: unknown[]) => {
      callbacks.set(self, values.find((value) => typeof value === 'function') as () => void)
      return original(...values)
    })

    redirectMethod(prototype, 'write', ({ process, self }, ...values) => {
      const callback =
        callbacks.get(self) ??
        refuseRealIo(process, 'a zlib stream from outside the simulation', 'Create it in the process that uses it')

      self.writeSync(...values)
      setImmediateIn(process, callback.bind(self))
    })
  }
}
