import type { Halt, ReplicateOptions } from 'synod'
import type { RandomState } from 'synod/internal/core'

export type MemberOptions = Omit<ReplicateOptions<unknown, unknown, unknown, unknown>, 'machine' | 'perform'>

/** One member of an application, seen as a list of unique items. */
export interface Application {
  readonly closed: Promise<Halt | undefined>
  /** Whether an item may be added again. It is then repeated until it is acknowledged, also after a restart. */
  readonly isIdempotent?: boolean
  /** Returns the item's position from 1, if the application keeps its items in order. */
  add(item: string, rng: RandomState): Promise<number | undefined>
  /** Throws if the application's own invariants do not hold. */
  items(): Promise<readonly string[]>
}

/** `isUpgraded` selects the newer code of an application that has two versions. */
export type Start = (
  options: MemberOptions,
  isUpgraded: boolean,
  clientAddresses: Readonly<Record<string, string>>,
) => Promise<Application>
