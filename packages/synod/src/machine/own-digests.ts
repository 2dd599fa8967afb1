import type { Index } from '../core/index.ts'
import { isDue, type OwnDigest } from './digests.ts'
import { extraSumsKeeperOf } from './extra-sums.ts'
import type { MachineState } from './machine-state.ts'
import type { DigestSource } from './storage.ts'

/** A digest of the state after this number of commands. */
export type CountedDigest = OwnDigest & { readonly commands: number }

/** Decides after which entries this member computes a digest, and computes it in steps while commands continue. */
export class OwnDigests {
  private readonly state: MachineState
  /** The newest decided entry that asks for a digest. A replay skips the earlier ones. */
  private requested: Index = 0
  private work: { of: Omit<CountedDigest, 'sum' | 'length'>; source: DigestSource; hasBegun: boolean } | undefined

  constructor(state: MachineState) {
    this.state = state
  }

  get isComputing(): boolean {
    return this.work !== undefined
  }

  request(index: Index): void {
    this.requested = index
  }

  applied(index: Index): void {
    const { state } = this
    const isRequested = index === state.lastMigrationIndex || (index === this.requested && state.isSupported)
    // During a replay the newest digest replaces the earlier ones: only the newest reports are kept for comparison.
    const isScheduled = isDue(state.schedule, state.commands) && this.work?.hasBegun !== true
    if (isScheduled || isRequested) this.begin(index)
  }

  begin(index: Index): void {
    const { storage, commands } = this.state
    this.cancel()
    const extra = extraSumsKeeperOf(storage)?.extraSums()
    this.work = { of: { index, commands, ...(extra && { extra }) }, source: storage.digest(), hasBegun: false }
  }

  /** Returns the digest once it is complete. */
  step(): CountedDigest | undefined {
    const { work } = this
    if (work === undefined) return undefined
    work.hasBegun = true
    const sums = work.source.step()
    if (sums !== undefined) this.cancel()
    return sums && { ...sums, ...work.of }
  }

  cancel(): void {
    this.work?.source.close?.()
    this.work = undefined
  }
}
