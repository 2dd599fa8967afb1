/** Bounds the CPU time and the memory that one input takes, in proportion to its size. */
import { GCProfiler, getHeapStatistics } from 'node:v8'

/** These are generous, so that neither a slow machine nor uncollected garbage reaches them. */
const cpuMs = { base: 2000, perByte: 0.002 }
const memoryBytes = { base: 128 * 2 ** 20, perByte: 8 }

/** Watching the garbage collector costs more than a small input does. For those, only the memory at the end counts. */
const watchedInputBytesMin = 10_000

function cpuMsUsed(): number {
  return process.threadCpuUsage().user / 1000
}

function bytesUsed(): number {
  const { used_heap_size: heap, external_memory: external } = getHeapStatistics()
  return heap + external
}

/** Returns the most memory that a garbage collection has left, which shows data that was freed again before the end. */
function peakBytesOf(profiler: GCProfiler | undefined): number {
  let peak = 0
  for (const { afterGC } of profiler?.stop().statistics ?? [])
    peak = Math.max(peak, afterGC.heapStatistics.usedHeapSize + afterGC.heapStatistics.externalMemory)
  return peak
}

/** Returns the result of `run`. Throws if that has exceeded a limit. */
export async function withinLimits<Result>(inputBytes: number, run: () => Result | Promise<Result>): Promise<Result> {
  const profiler = inputBytes >= watchedInputBytesMin ? new GCProfiler() : undefined
  const before = { cpuMs: cpuMsUsed(), bytes: bytesUsed() }

  profiler?.start()
  let result: Result
  let peakBytes: number
  try {
    result = await run()
  } finally {
    peakBytes = peakBytesOf(profiler)
  }

  const ms = Math.round(cpuMsUsed() - before.cpuMs)
  if (ms > cpuMs.base + cpuMs.perByte * inputBytes) throw new Error(`${inputBytes} bytes took ${ms} ms of CPU time`)

  const bytes = Math.max(peakBytes, bytesUsed()) - before.bytes
  if (bytes > memoryBytes.base + memoryBytes.perByte * inputBytes)
    throw new Error(`${inputBytes} bytes took ${bytes} bytes of memory`)

  return result
}
