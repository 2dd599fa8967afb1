import { newestLevel, servingLevel, type MachineCode, type MachineState } from '../../machine/index.ts'
import type { MemberDescription } from '../../member/index.ts'
import type { Alarm } from '../base/alarm.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { Signals } from '../base/signals.ts'
import type { ReplicaState } from '../base/states.ts'
import { featuresOf } from './features.ts'

interface AdvertisementParts {
  readonly member: Pick<LocalMember, 'alarm' | 'enter' | 'publish'>
  readonly signals: Signals
  readonly code: MachineCode
  readonly machine: Pick<MachineState, 'version' | 'level' | 'executionSetting'>
  readonly state: ReplicaState
  /** The rest of this member's metadata, which is published unchanged. */
  readonly description: Omit<MemberDescription, 'features'>
  /** The JavaScript runtime that this member runs on. */
  readonly runtime: string
  /** For how many milliseconds this member wants idempotency keys to be kept. */
  readonly keyRetention: number
  /** The option with which an operator keeps the cluster at its level, so that members can still be downgraded. */
  readonly holdUpgrade: boolean
  readonly isByzantine: boolean
  readonly hasArchive: boolean
}

/**
 * Tells the other members which upgrades this member supports and agrees to. There are two kinds of upgrade:
 *
 * - Raising the cluster's _level_ enables newer formats and rules of Synod itself.
 * - Switching the _version_ activates newer code of the user's state machine.
 *
 * The information is a list of strings, called _features_, in this member's metadata. This class publishes the list
 * again whenever it changes.
 */
export class Advertisement {
  /** The versions of the code, except for those whose migration has failed. */
  private usableVersions: readonly number[]
  private wantsOptionalVersion = false
  /** Whether this member withholds its consent to a higher cluster level. */
  private isHolding: boolean
  private readonly parts: AdvertisementParts
  private readonly alarm: Alarm
  /** The features that were published last, joined by commas. */
  private lastPublished = ''
  /** The cluster's version when the features were last worked out. */
  private publishedAtVersion = 0

  constructor(parts: AdvertisementParts) {
    this.parts = parts
    this.usableVersions = parts.code.versions
    this.isHolding = parts.holdUpgrade
    this.alarm = parts.member.alarm(() => parts.member.enter(() => this.publish()))

    // Publish at once, before the member opens. Metadata without features would look like that of an earlier release.
    this.publish()
    parts.signals.opened.on(() => this.publish())
    // See `consentedLevel`. `progressed` follows a catch-up, a raise and a snapshot.
    if (parts.holdUpgrade && parts.isByzantine) parts.signals.progressed.on(this.alarm.soon)
    if (parts.code.optionalVersion !== undefined) parts.signals.applied.on(() => this.reviewVersions())
  }

  /** The versions of the machine to which this member would switch. */
  get versions(): readonly number[] {
    const { code, machine } = this.parts
    const { optionalVersion } = code

    // A new cluster, which has no version yet, begins with the optional one.
    const needsRequest = optionalVersion !== undefined && machine.version > 0 && machine.version < optionalVersion
    if (!needsRequest || this.wantsOptionalVersion) return this.usableVersions
    return this.usableVersions.filter((version) => version < optionalVersion)
  }

  /** A member with an empty directory learns the cluster's version only from the log. */
  private reviewVersions(): void {
    if (this.parts.machine.version !== this.publishedAtVersion) this.alarm.soon()
  }

  /** Agrees to the switch to the code's optional version, until the member stops. */
  requestOptionalVersion(): void {
    this.wantsOptionalVersion = true
    this.alarm.soon()
  }

  /** Stops offering to switch to this version and all later ones. */
  withdraw(version: number): void {
    this.usableVersions = this.usableVersions.filter((offered) => offered < version)
    this.alarm.soon()
  }

  setHolding(isHolding: boolean): void {
    this.isHolding = isHolding
    this.alarm.soon()
  }

  /**
   * Under PBFT, even the raise to `servingLevel` needs the consent of most voters, so a hold makes an exception for it.
   * A member that is catching up does not know the cluster's level yet.
   */
  private get consentedLevel(): number {
    const { machine, state, isByzantine } = this.parts
    if (!this.isHolding) return newestLevel

    const isRaiseNeeded = isByzantine && state.name !== 'catchingUp' && machine.level < servingLevel
    return isRaiseNeeded ? servingLevel : 0
  }

  private publish(): void {
    const { member, code, machine, description, runtime, keyRetention, hasArchive } = this.parts
    this.publishedAtVersion = machine.version

    const { consentedLevel } = this
    const execution = machine.executionSetting()
    const offer = { versions: this.versions, consentedLevel, runtime, keyRetention, hasArchive, execution }
    const features = featuresOf(code, offer)
    if (features.join() === this.lastPublished) return

    this.lastPublished = features.join()
    member.publish({ ...description, features })
  }
}
