import { faultModels, type EngineName } from 'synod/internal/assembly/names'
import { messageOf, UsageError } from '../base/exit.ts'
import { parseTime } from './options.ts'
import { settingTable, type ValuesOf } from './setting-table.ts'

/** When a member starts a corruption check. It takes part in the checks of other members in any case. */
export interface CorruptionCheckSettings {
  /** `Infinity` if it starts no periodic checks. */
  readonly intervalMs: number
  readonly atStartup: boolean
}

const defaultInterval = '10m'

/** The flags of `synod start` for corruption checks. */
export const corruptionCheckSettings = settingTable([
  {
    flag: '--corrupt-check-time',
    argument: 'time',
    description: `Time between corruption checks, in which the members compare hashes of their keys and history. A member that differs from the majority stops. With 0, this member starts no periodic checks, but takes part in those of others (default: ${defaultInterval})`,
  },
  {
    flag: '--initial-corrupt-check',
    description:
      'Start a corruption check when this member restarts. Clients are served meanwhile. --initial-corrupt-check=false turns this off (default: true)',
  },
])

export type CorruptionCheckOptions = ValuesOf<typeof corruptionCheckSettings>

/** Converts the flags to settings, and may append to `warnings`. Throws a `UsageError` that names the flag. */
export function corruptionCheckSettingsOf(
  { corruptCheckTime, initialCorruptCheck, engine }: CorruptionCheckOptions & { readonly engine: EngineName },
  warnings: string[] = [],
): CorruptionCheckSettings {
  const settings = { intervalMs: intervalOf(corruptCheckTime), atStartup: initialCorruptCheck !== false }

  // A Byzantine engine never runs the checks. They are on by default, so a warning about that is useful only if the
  // operator has turned them on explicitly.
  const asksForPeriodicChecks = corruptCheckTime !== undefined && settings.intervalMs < Infinity
  const asksForInitialCheck = initialCorruptCheck !== undefined && settings.atStartup
  if ((asksForPeriodicChecks || asksForInitialCheck) && faultModels[engine].isByzantine) {
    warnings.push(
      `corruption checks do not run with --engine ${engine}, because a Byzantine member could forge their results: ` +
        'use synod endpoint hashkv',
    )
  }
  return settings
}

/**
 * Parses `--corrupt-check-time` to milliseconds, or to `Infinity` for 0. A plain number is in nanoseconds, as in etcd's
 * configuration files.
 */
function intervalOf(text: string = defaultInterval): number {
  let intervalMs: number
  try {
    intervalMs = /^\d+$/.test(text) ? Number(text) / 1e6 : parseTime(text)
  } catch (error) {
    throw new UsageError(`--corrupt-check-time: ${messageOf(error)}`)
  }

  if (intervalMs === 0) return Infinity
  if (intervalMs >= 1000) return intervalMs
  throw new UsageError(`--corrupt-check-time ${text}: expected at least 1s, or 0 to start no periodic checks`)
}
