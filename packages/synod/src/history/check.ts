import { present } from '../core/index.ts'
import { callsOf, withoutRejected, partition, prepareCalls } from './calls.ts'
import type { Call } from './call.ts'
import type { History } from './history.ts'
import { LimitReached, Meter } from './limits.ts'
import type { Exhausted, Limits } from './limits.ts'
import type { Model } from './model.ts'
import { arrange } from './checking/problem.ts'
import { Search } from './checking/search.ts'
import type { SearchResult } from './checking/search.ts'

/** The result of a check, and its cost. */
export type Verdict<Operation = unknown, Result = unknown> = Cost &
  (
    | { readonly outcome: 'linearizable' }
    | {
        readonly outcome: 'not-linearizable'
        /**
         * The name of the partition with the violation. A partition is an independent part of the state, like a key.
         */
        readonly partition: string
        /** All calls in the partition that may have taken effect. */
        readonly calls: readonly Call<Operation, Result>[]
        /**
         * The first call at whose response the history stops being linearizable. To find it, the check also uses later
         * responses, which can show whether an earlier call with an unknown outcome has taken effect.
         */
        readonly blocked: Call<Operation, Result>
      }
    /** A limit was reached first. The partitions that were checked completely are linearizable. */
    | { readonly outcome: 'unknown'; readonly limit: Exhausted; readonly unfinished: readonly string[] }
  )

/** The size of a check, and the resources that it used. */
export interface Cost {
  /** The number of attempts to append an operation to the order that the search is building. */
  readonly steps: number
  /** The search's peak memory use, in bytes. */
  readonly bytes: number
  readonly partitions: number
  /** The number of operations that may have taken effect. */
  readonly operations: number
}

/** How many steps each partition gets in the first round. */
const firstBudget = 1000

/**
 * Checks whether a history is linearizable (Herlihy and Wing 1990): whether each operation could have taken effect at
 * one instant between its invocation and its response.
 *
 * Each partition (an independent part of the state, such as a key) is searched separately, and the first violation ends
 * the check. The searches take turns, with twice as many steps in each round, so that one hard partition cannot hide an
 * easy violation in another.
 *
 * Throws `MalformedHistory` if the history is invalid. Exceptions from the model are passed on.
 */
export function check<Operation, Result, State>(
  history: History<Operation, Result>,
  model: Model<Operation, Result, State>,
  limits: Limits = {},
): Verdict<Operation, Result> {
  const meter = new Meter(limits)
  const happened = withoutRejected(callsOf(history, model.observe?.bind(model)))
  const calls = prepareCalls(happened, model)
  const parts = partition(calls, model)
  const cost = (): Cost => ({
    steps: meter.steps,
    bytes: meter.bytesMax,
    partitions: parts.size,
    operations: calls.length,
  })

  const violation = ({ name, search }: PartitionSearch<Operation, Result, State>): Verdict<Operation, Result> => {
    const blocked = present(search?.problem.calls[search.blockedBy], 'a failed search must have a blocked call')
    // The verdict lists the calls as they were recorded, before the model simplified them.
    const recorded = partition(happened, model).get(name) ?? []
    return { ...cost(), outcome: 'not-linearizable', partition: name, calls: recorded, blocked }
  }

  let searches = [...parts].map(([name, part]) => new PartitionSearch(name, part, model))
  // The names of the partitions that were given up for lack of memory.
  const outOfMemory: string[] = []

  for (let budget = firstBudget; searches.length > 0; budget *= 2) {
    const paused: typeof searches = []
    for (const partitionSearch of searches) {
      const found = partitionSearch.run(budget, meter)
      if (found === 'not-linearizable') return violation(partitionSearch)

      // All partitions share the limits on steps and time, so reaching one of those ends the whole check.
      if (found === 'steps' || found === 'time')
        return { ...cost(), outcome: 'unknown', limit: found, unfinished: searches.map(({ name }) => name) }

      // A search that gives up frees its memory, with which another partition may still find a violation.
      if (found === 'memory') outOfMemory.push(partitionSearch.name)
      if (found === 'paused') paused.push(partitionSearch)
    }
    searches = paused
  }

  if (outOfMemory.length > 0) return { ...cost(), outcome: 'unknown', limit: 'memory', unfinished: outOfMemory }
  return { ...cost(), outcome: 'linearizable' }
}

/** One partition's search, which is created on first use and kept while it is paused. */
class PartitionSearch<Operation, Result, State> {
  readonly name: string
  readonly calls: readonly Call<Operation, Result>[]
  search: Search<Operation, Result, State> | undefined
  private readonly model: Model<Operation, Result, State>
  /** This search's share of the memory that the meter counts. */
  private bytes = 0

  constructor(name: string, calls: readonly Call<Operation, Result>[], model: Model<Operation, Result, State>) {
    this.name = name
    this.calls = calls
    this.model = model
  }

  /** Searches for about `budget` more steps. Returns the result, or the limit that was reached. */
  run(budget: number, meter: Meter): SearchResult | Exhausted {
    const bytesBefore = meter.bytes
    try {
      this.search ??= new Search(arrange(this.calls, this.model), this.model, meter)
      const found = this.search.run(budget)
      this.bytes += meter.bytes - bytesBefore
      if (found === 'linearizable') this.release(meter)
      return found
    } catch (error) {
      if (!(error instanceof LimitReached)) throw error
      this.bytes += meter.bytes - bytesBefore
      this.release(meter)
      return error.limit
    }
  }

  /** Drops the search, and returns its memory to the meter. A search that found a violation is kept for the verdict. */
  private release(meter: Meter): void {
    this.search = undefined
    meter.release(this.bytes)
    this.bytes = 0
  }
}
