import { keysMax, keysThatFit } from 'synod/internal/store'
import { quotaMax, type Memory } from '../../base/memory.ts'
import type { ServerConfig } from '../../config/server-config.ts'
import { size } from '../../base/size.ts'

/** The size of a small key with its value. */
const smallKeyBytes = 128

/** Describes a member's capacity on this machine, and which limit it reaches first. Used at startup and by `doctor`. */
export function capacityText(
  { quotaBytes, storeHeapBytes }: Pick<ServerConfig, 'quotaBytes' | 'storeHeapBytes'>,
  memory: Memory,
): string {
  // The data is limited by the quota, and by a third of the machine's memory.
  const largestQuotaInMemory = quotaMax(memory)
  const dataBytes = Math.min(quotaBytes, largestQuotaInMemory)

  // The number of keys is limited by the data size, by the Node.js heap, and by a fixed maximum.
  const { inData: keysInDataLimit, inHeap: keysInHeap } = keysThatFit(smallKeyBytes, dataBytes, storeHeapBytes)
  const keys = Math.min(keysInDataLimit, keysInHeap, keysMax)

  // Names the limit that has determined `keys`.
  const limitText = (): string => {
    if (keys === keysMax) return 'the maximum number of keys'
    if (keys < keysInDataLimit) return `the Node.js heap, of which the store may use ${size(storeHeapBytes)}`

    // The data size is the limit, so it is either the memory or the quota.
    const memoryLimitText = `a third of the ${size(memory.machineBytes)} of memory on this machine`
    if (quotaBytes > largestQuotaInMemory)
      return `${memoryLimitText}, but writes are rejected only at the quota of ${size(quotaBytes)}`
    if (quotaBytes === largestQuotaInMemory) return memoryLimitText
    return 'the quota (--quota-backend-bytes)'
  }

  return (
    `capacity for ${size(dataBytes)} of data including history, and for ${withCommas(keys)} small keys in all ` +
    `(${smallKeyBytes} bytes with the value): the limit is ${limitText()}`
  )
}

/** Separates the thousands with commas. `Intl` would add megabytes of locale data to every member's memory. */
function withCommas(count: number): string {
  return String(count).replaceAll(/\B(?=(?:\d{3})+$)/g, ',')
}
