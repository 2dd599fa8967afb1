import { crc32 } from 'node:zlib'
import { Writer } from 'synod/internal/core'
import { appendOperation, encodeOperation, putOf, rangeOf, ReplicatedStore } from 'synod/internal/store'
import type { Operation } from 'synod/internal/store'
import { readOptions, runProgram, WrongOption } from './options.ts'

// Measures a large store without a server: its memory, this thread's CPU time, and the longest step within one tick.

const usage = `Measures the memory, CPU time and longest pauses of a store with many keys.

  npm run bench -- store [--keys 1000000]    random keys of 20 bytes, values of 256
`

interface Row {
  readonly name: string
  readonly count: number
  readonly microseconds: number
  /** In milliseconds. */
  readonly longest: number
}

class StoreBench {
  private machine = new ReplicatedStore(crc32)
  private readonly keys: Uint8Array
  private readonly count: number
  private readonly value = new Uint8Array(256).fill(120)
  private index = 0
  private seed = 12_345

  constructor(count: number) {
    this.count = count
    this.keys = new Uint8Array(20 * count).map(() => 97 + (this.random() % 26))
  }

  private random(): number {
    this.seed = (Math.imul(this.seed, 1_103_515_245) + 12_345) >>> 0
    return this.seed >>> 8
  }

  private key(index: number): Uint8Array {
    return this.keys.subarray(20 * index, 20 * index + 20)
  }

  /** Calls `step` until it returns false. */
  private measure(name: string, count: number, step: (tick: number) => boolean): Row {
    let [all, longest, tick] = [0, 0, 0]
    for (let more = true; more;) {
      const before = threadTime()
      more = step(tick++)
      const elapsed = threadTime() - before
      all += elapsed
      longest = Math.max(longest, elapsed)
    }
    return { name, count, microseconds: all / count, longest: longest / 1000 }
  }

  /** A hundred operations per tick, as a member applies them under load. */
  private each(name: string, count: number, one: (index: number) => unknown): Row {
    return this.measure(name, count, (tick) => {
      for (let i = 100 * tick; i < Math.min(count, 100 * tick + 100); i++) one(i)
      return 100 * tick + 100 < count
    })
  }

  private apply(name: string, count: number, operation: Operation): Row {
    const one = new Writer()
    encodeOperation(one, operation)
    const command = new Writer()
    appendOperation(command, one.control.subarray(0, one.length))
    const bytes = command.control.subarray(0, command.length)
    return this.measure(name, count, (tick) =>
      tick === 0 ? this.machine.applyInSteps(++this.index, bytes, undefined) : this.machine.proceed(),
    )
  }

  *rows(): Generator<Row> {
    const { count, value } = this
    const some = Math.min(count, 200_000)
    const { store } = this.machine
    yield this.each('put of a new key', count, (i) => store.apply(putOf(this.key(i), value)))
    yield this.each('get', some, () => store.range(rangeOf(this.key(this.random() % count))))
    yield this.each('put of an existing key', some, () => store.apply(putOf(this.key(this.random() % count), value)))
    const source = this.machine.snapshot()
    const pieces: Uint8Array[] = []
    yield this.measure('snapshot, per revision', store.log.count, () => {
      const piece = source.next()
      if (piece !== undefined) pieces.push(piece)
      return piece !== undefined
    })
    source.close()
    const sink = new ReplicatedStore(crc32).install()
    yield this.measure('restore, per revision', store.log.count, (tick) => {
      const piece = pieces[tick]
      if (piece === undefined) return sink.prepare?.() === true
      sink.write(piece)
      return true
    })
    const all = { key: Buffer.from('a'), rangeEnd: Buffer.from('{') }
    yield this.apply('range deletion, per key', count, { type: 'deleteRange', ...all, prevKv: false })
    store.apply({ type: 'compact', revision: store.revision, physical: true })
    yield this.measure('compaction, per revision', store.log.count, () => store.reclaim(2))
  }
}

/** In microseconds. */
function threadTime(): number {
  const { user, system } = process.threadCpuUsage()
  return user + system
}

function print({ name, microseconds, longest }: Row): void {
  process.stdout.write(`${name.padEnd(30)}${microseconds.toFixed(2).padStart(8)}${longest.toFixed(1).padStart(16)}\n`)
}

export async function main(args: string[]): Promise<number> {
  return runProgram(
    {
      name: 'bench store',
      usage,
      read: (options) => {
        const { keys = '1000000' } = readOptions(options, { keys: { type: 'string' } })
        if (!/^[1-9]\d{2,7}$/.test(keys))
          throw new WrongOption(`--keys is ${keys}: expected an integer from 100 to 99999999`)
        return Number(keys)
      },
      run: async (keys) => {
        const bench = new StoreBench(keys)
        const before = process.memoryUsage()
        process.stdout.write(`${'µs of one thread'.padStart(38)}${'longest step, ms'.padStart(18)}\n`)
        for (const row of bench.rows()) {
          print(row)
          if (row.name !== 'put of a new key') continue
          const { rss, heapUsed } = process.memoryUsage()
          const heap = (heapUsed - before.heapUsed) / keys
          process.stdout.write(
            `memory per key: ${((rss - before.rss) / keys).toFixed(0)} bytes, ${heap.toFixed(0)} of them V8's heap\n`,
          )
        }
        return 0
      },
    },
    args,
  )
}
