import { keysMax, keysThatFit } from 'synod/internal/store'
import { quotaMax, type Memory } from '../../base/memory.ts'
import type { ServerConfig } from '../../config/server-config.ts'
import { size } from '../../base/size.ts'

/** The size of a small key with its value. */
const smallBytes = 128

/** Describes a member's capacity on this machine, and which limit it reaches first. Used at startup and by `doctor`. */
export function capacityText(
  { quotaBytes, storeHeapBytes }: Pick<ServerConfig, 'quotaBytes' | 'storeHeapBytes'>,
  memory: Memory,
): string {
  const memoryBytes = quotaMax(memory)
  const dataBytes = Math.min(quotaBytes, memoryBytes)
  const { inData, inHeap } = keysThatFit(smallBytes, dataBytes, storeHeapBytes)
  const keys = Math.min(inData, inHeap, keysMax)

  const limitText = (): string => {
    if (keys === keysMax) return 'the maximum number of keys'
    if (keys < inData) return `the Node.js heap, of which the store may use ${size(storeHeapBytes)}`
    const third = `a third of the ${size(memory.machineBytes)} of memory on this machine`
    if (quotaBytes > memoryBytes) return `${third}, but writes are rejected only at the quota of ${size(quotaBytes)}`
    if (quotaBytes === memoryBytes) return third
    return 'the quota (--quota-backend-bytes)'
  }

  return (
    `capacity for ${size(dataBytes)} of data including history, and for ${withCommas(keys)} small keys in all ` +
    `(${smallBytes} bytes with the value): the limit is ${limitText()}`
  )
}

/** `Intl` would add megabytes of locale data to every member's memory. */
function withCommas(count: number): string {
  return String(count).replaceAll(/\B(?=(?:\d{3})+$)/g, ',')
}
