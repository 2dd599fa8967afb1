import { authSettingsOf } from './auth-settings.ts'
import { memoryHere, storeHeapMax } from './memory.ts'
import { progressInterval } from './server-config.ts'
import type { ServerConfig } from './server-config.ts'

/** The fields that a configuration lacks if it was built by hand for an earlier release. */
type Later =
  | 'signing'
  | 'storeHeapBytes'
  | 'autoCompaction'
  | 'journalSegmentBytes'
  | 'watchProgressInterval'
  | 'console'
  | 'auth'
  | 'maxClientConnections'

/** The checked settings from which a member is started. A field that is left out has the default of its flag. */
export interface GivenConfig extends Omit<ServerConfig, Later>, Partial<Pick<ServerConfig, Later>> {}

export function withDefaults(given: GivenConfig): ServerConfig {
  return {
    ...given,
    signing: given.signing,
    storeHeapBytes: given.storeHeapBytes ?? storeHeapMax(memoryHere()),
    autoCompaction: given.autoCompaction,
    journalSegmentBytes: given.journalSegmentBytes,
    watchProgressInterval: given.watchProgressInterval ?? progressInterval(),
    console: given.console ?? 'read',
    auth: given.auth ?? authSettingsOf({}),
    maxClientConnections: given.maxClientConnections,
  }
}
