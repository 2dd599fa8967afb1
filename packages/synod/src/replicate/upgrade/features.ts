/**
 * Each member advertises in its metadata what its Synod release and the user's state machine support. It does so with
 * short texts called _features_, such as `versions:1,2`. This module builds that list for one member.
 *
 * @module
 */
import { reservedVersion, type ExecutionSetting, type MachineCode } from '../../machine/index.ts'
import { placesFeature } from '../base/place-message.ts'
import { commandsFeature, defaultExecutionFeature, leaderExecutionFeature, retentionFeature } from './published.ts'
import { levelFeatures } from './level-support.ts'
import { codePrefix, libraryPrefix, runtimePrefix } from './libraries.ts'
import { kindFeatures, migrationFeatures, versionsFeature } from './versions.ts'

/** What a member advertises that does not follow from its code alone. */
interface Offer {
  /** The versions of the machine to which the member would switch. */
  readonly versions: readonly number[]
  /** The level to which the member would raise the cluster. It is 0 if the member allows no raise. */
  readonly consentedLevel: number
  /** The JavaScript runtime that the member runs on. */
  readonly runtime: string
  /** For how many milliseconds the member wants idempotency keys to be kept. */
  readonly keyRetention: number
  readonly hasArchive?: boolean
  /** Where the member wants commands to run. Default: on all members. */
  readonly execution?: ExecutionSetting
}

/** Release 0.5.0 takes a member without these for one that cannot vote on commands, or respond to its requests. */
const releaseFeatures = ['notes', 'strict', 'compare', 'clock']

const executionFeatures: Record<ExecutionSetting, readonly string[]> = {
  leader: [leaderExecutionFeature],
  default: [defaultExecutionFeature],
  all: [],
}

/** Returns everything that a member with this code publishes. */
export function featuresOf(code: MachineCode, offer: Offer): string[] {
  const { versions, consentedLevel, runtime, keyRetention, hasArchive = false, execution = 'all' } = offer
  const { library } = code.machine
  return [
    // What the Synod release supports, and which raise of the level the member agrees to.
    ...releaseFeatures,
    ...levelFeatures(consentedLevel),
    ...(hasArchive ? [placesFeature] : []),

    // The versions of the machine, how each stores its state, and their migrations. `reservedVersion` is not a real
    // version. It is listed because a raise of the cluster level is recorded as a switch to it (see level-support.ts).
    versionsFeature([...versions, reservedVersion]),
    ...kindFeatures(code.kinds),
    ...migrationFeatures(code),

    // What could make members compute different results: a library such as SQLite, the runtime, and the code's
    // checksum.
    ...(library === undefined ? [] : [libraryPrefix + library]),
    runtimePrefix + runtime,
    ...code.versions.map((version) => codePrefix(version) + String(code.sums[version])),

    // What the leader needs to know: how long this member keeps idempotency keys, which commands each version has, and
    // where they should run.
    retentionFeature(keyRetention),
    ...code.versions.map((version) => commandsFeature(code, version)),
    ...executionFeatures[execution],
  ]
}
