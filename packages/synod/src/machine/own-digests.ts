import type { Index } from '../core/index.ts'
import { isDue, type OwnDigest } from './digests.ts'
import { extraSumsKeeperOf } from './extra-sums.ts'
import type { MachineState } from './machine-state.ts'
import type { DigestSource } from './storage.ts'

/** A digest of the state after this number of commands. */
export type CountedDigest = OwnDigest & { readonly commands: number }

interface Work {
  readonly of: Omit<CountedDigest, 'sum' | 'length'>
  readonly source: DigestSource
  readonly systemSum: number
  hasBegun: boolean
}

/** Decides after which entries this member computes a digest, and computes it in steps while commands continue. */
export class OwnDigests {
  private readonly state: MachineState
  /** The newest decided entry that asks for a digest. A replay skips the earlier ones. */
  private requested: Index = 0
  private work: Work | undefined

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
    const { storage, commands, system } = this.state
    this.cancel()
    const extra = extraSumsKeeperOf(storage)?.extraSums()
    const of = { index, commands, ...(extra && { extra }) }
    this.work = { of, systemSum: system.sum, source: storage.digest(), hasBegun: false }
  }

  /** Returns the digest once it is complete. */
  step(): CountedDigest | undefined {
    const { work } = this
    if (work === undefined) return undefined
    work.hasBegun = true
    const sums = work.source.step()
    if (sums !== undefined) this.cancel()
    return sums && including(work.systemSum, { ...sums, ...work.of })
  }

  cancel(): void {
    this.work?.source.close?.()
    this.work = undefined
  }
}

/** Two states count as equal if either of their checksums is, so both must cover the system state. */
function including(systemSum: number, digest: CountedDigest): CountedDigest {
  if (systemSum === 0) return digest
  const { sum, content } = digest
  return {
    ...digest,
    sum: (sum ^ systemSum) >>> 0,
    ...(typeof content === 'number' && { content: (content ^ systemSum) >>> 0 }),
  }
}
