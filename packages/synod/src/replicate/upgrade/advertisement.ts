import type { MachineCode } from '../../machine/index.ts'
import type { MemberDescription } from '../../member/index.ts'
import type { Alarm } from '../alarm.ts'
import type { LocalMember } from '../local-member.ts'
import type { Signals } from '../signals.ts'
import { featuresOf } from './features.ts'
import { commonLevelOf } from './level-support.ts'

interface AdvertisementParts {
  readonly member: Pick<LocalMember, 'self' | 'status' | 'alarm' | 'enter' | 'publish'>
  readonly signals: Signals
  readonly code: MachineCode
  readonly description: Omit<MemberDescription, 'features'>
  readonly runtime: string
  readonly keyRetention: number
  readonly holdUpgrade: boolean
}

/**
 * Publishes in this member's metadata what its Synod release and its code support, and which upgrades it consents to.
 * `LevelRaiser` and `VersionSwitch` decide from what all members have published.
 *
 * There are two kinds of upgrade. The cluster's _level_ selects Synod's own formats and rules, and the _version_ is
 * that of the user's machine. What a member publishes about them is a list of strings, its _features_.
 */
export class Advertisement {
  /** The versions of the machine to which this member would switch. */
  versions: readonly number[]
  /** Whether this member withholds its consent to a higher cluster level. */
  private isHolding: boolean
  private readonly parts: AdvertisementParts
  private readonly alarm: Alarm
  /** The features that were published last, joined by commas. */
  private published = ''

  constructor(parts: AdvertisementParts) {
    this.parts = parts
    this.versions = parts.code.versions
    this.isHolding = parts.holdUpgrade
    this.alarm = parts.member.alarm(() => parts.member.enter(() => this.publish()))

    // Publish before the member opens, so that its metadata never looks like that of an earlier release.
    this.publish()
    parts.signals.opened.on(() => this.publish())
    parts.signals.statusChanged.on(this.alarm.soon)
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

  private publish(): void {
    const { member, code, description, runtime, keyRetention } = this.parts
    // Unless it is holding, the member consents to the highest level that all its peers support. 0 consents to no
    // raise.
    const consentedLevel = this.isHolding ? 0 : commonLevelOf(member.status.membership, member.self)
    const features = featuresOf(code, { versions: this.versions, consentedLevel, runtime, keyRetention })
    if (features.join() === this.published) return

    this.published = features.join()
    member.publish({ ...description, features })
  }
}
