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
  readonly machine: Pick<MachineState, 'level' | 'executionSetting'>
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
  /** The versions to which this member would switch: those of the code, unless their migration has failed. */
  versions: readonly number[]
  /** Whether this member withholds its consent to a higher cluster level. */
  private isHolding: boolean
  private readonly parts: AdvertisementParts
  private readonly alarm: Alarm
  /** The features that were published last, joined by commas. */
  private lastPublished = ''

  constructor(parts: AdvertisementParts) {
    this.parts = parts
    this.versions = parts.code.versions
    this.isHolding = parts.holdUpgrade
    this.alarm = parts.member.alarm(() => parts.member.enter(() => this.publish()))

    // Publish at once, before the member opens. Metadata without features would look like that of an earlier release.
    this.publish()
    parts.signals.opened.on(() => this.publish())
    // See `consentedLevel`. `progressed` follows a catch-up, a raise and a snapshot.
    if (parts.holdUpgrade && parts.isByzantine) parts.signals.progressed.on(this.alarm.soon)
  }

  /** Stops offering to switch to this version and all later ones. */
  withdraw(version: number): void {
    this.versions = this.versions.filter((offered) => offered < version)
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

    const { consentedLevel } = this
    const execution = machine.executionSetting()
    const offer = { versions: this.versions, consentedLevel, runtime, keyRetention, hasArchive, execution }
    const features = featuresOf(code, offer)
    if (features.join() === this.lastPublished) return

    this.lastPublished = features.join()
    member.publish({ ...description, features })
  }
}
