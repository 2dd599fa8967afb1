import { isDeepStrictEqual } from 'node:util'
import type { Checks } from './checks.ts'
import type { CoverageGoal, Guarantee } from './guarantees.ts'
import { beginning, timerIdOf, type CommandName, type Entry } from './ledger-commands.ts'

/** What one call was told. `entry` is in the command's result or in its error. */
export type Response =
  | { readonly type: 'outcome'; readonly entry: Entry }
  | { readonly type: 'rejected' | 'unknown'; readonly code: string }

/** One command, which may have been called on several members with the same key. */
export interface Request {
  readonly id: string
  readonly name: CommandName
  /** The highest place (position in the ledger) that anyone had seen before the first call. */
  readonly floor: number
  readonly responses: Response[]
}

const goalOfResponse: Readonly<Record<Response['type'], CoverageGoal>> = {
  outcome: 'calls with an outcome',
  rejected: 'calls that were rejected',
  unknown: 'calls with an unknown outcome',
}

/**
 * Collects what callers, readers, subscribers and effects have seen, and compares it with the final ledger. The ledger
 * gives the order of the commands, so linearizability needs no search: each response must quote the ledger, and must be at
 * least as recent as everything that was seen before its call.
 */
export class LedgerHistory {
  readonly events: Entry[] = []
  /** The highest place that anyone has seen. */
  floor = 0
  private readonly checks: Pick<Checks, 'demand' | 'count'>
  private readonly requests: Request[] = []
  private readonly effects = new Map<number, Entry>()
  private readonly sightings: { readonly by: string; readonly entry: Entry }[] = []

  constructor(checks: Pick<Checks, 'demand' | 'count'>) {
    this.checks = checks
  }

  begin(name: CommandName): Request {
    const request = { id: `${name} ${this.requests.length}`, name, floor: this.floor, responses: [] }
    this.requests.push(request)
    return request
  }

  responded(request: Request, response: Response): void {
    request.responses.push(response)
    this.checks.count(goalOfResponse[response.type])
    if (response.type === 'outcome') this.saw(request.id, response.entry)
    if (response.type === 'unknown' && response.code === 'timeout')
      this.checks.count('timeouts with a command in doubt')
    if (response.type === 'rejected' && response.code === 'no-leader')
      this.checks.count('timeouts that rejected a call')
  }

  saw(by: string, entry: Entry): void {
    this.sightings.push({ by, entry })
    this.floor = Math.max(this.floor, entry.place)
  }

  received(event: Entry): void {
    this.events.push(event)
    this.saw('an event', event)
  }

  performed(id: number, effect: Entry): void {
    this.effects.set(id, effect)
    this.saw('an effect', effect)
  }

  /** Throws a `Violation` if anything that was seen contradicts the final ledger. */
  check(ledger: readonly Entry[]): void {
    this.checkCalls(ledger)

    const effects = [...this.effects].toSorted(([a], [b]) => a - b).map(([, effect]) => effect)
    this.demandNone('each effect is performed', firstDifference(effects, ledger))
    this.demandNone('a subscriber gets each event once', firstDifference(this.events, ledger))
  }

  /** Returns the first entry that somebody has seen, and that this ledger lacks. */
  missingFrom(ledger: readonly Entry[]): object | undefined {
    const places = [beginning, ...ledger]
    return this.sightings.find(({ entry }) => entry.mark !== places[entry.place]?.mark)
  }

  /** Returns an entry that was seen in the place of another. This check needs no final ledger. */
  overwritten(): object | undefined {
    const lastMarks = new Map(this.sightings.map(({ entry }) => [entry.place, entry.mark]))
    return this.sightings.find(({ entry }) => entry.mark !== lastMarks.get(entry.place))
  }

  /** Like `check`, for a run without a subscriber and without effects. */
  checkCalls(ledger: readonly Entry[]): void {
    const places = [beginning, ...ledger]
    const byId = new Map(ledger.map((entry) => [entry.id, entry]))

    const stale = ledger.find(({ place, after }, index) => place !== index + 1 || after !== places[index]?.mark)
    this.demandNone('a command is applied to the state on which it ran', stale)

    const repeated = ledger.find((entry) => byId.get(entry.id) !== entry)
    this.demandNone('a command is applied at most once', repeated)

    this.demandNone('only committed entries are seen', this.missingFrom(ledger))

    for (const request of this.requests) this.checkRequest(request, byId)
  }

  private demandNone(guarantee: Guarantee, counterexample: object | undefined): void {
    this.checks.demand(guarantee, counterexample === undefined, () => JSON.stringify(counterexample))
  }

  private checkRequest(request: Request, ledger: ReadonlyMap<string, Entry>): void {
    const { checks } = this
    const { id, name, floor, responses } = request
    const applied = ledger.get(id)
    const hasTimerFired = ledger.has(timerIdOf(id))
    const details = (): string => JSON.stringify({ ...request, applied, hasTimerFired })

    const writes = name !== 'look' && name !== 'fail' && name !== 'overflow'
    const isRejected = !writes || responses.every(({ type }) => type === 'rejected')
    if (isRejected)
      checks.demand('a rejected command leaves no trace', applied === undefined && !hasTimerFired, details)

    const hasTimer = (name === 'plan' || name === 'planSlow') && applied !== undefined
    checks.demand('a timer fires if its command was applied', hasTimerFired === hasTimer, details)

    const outcomes = responses.flatMap((response) => (response.type === 'outcome' ? response.entry : []))
    for (const outcome of outcomes) {
      const expected = writes ? applied : outcomes[0]
      checks.demand('a call gets the outcome of its command', isDeepStrictEqual(outcome, expected), details)

      const placeBefore = writes ? outcome.place - 1 : outcome.place
      checks.demand('calls and reads see everything that was seen before', placeBefore >= floor, details)
    }
  }
}

function firstDifference(seen: readonly Entry[], ledger: readonly Entry[]): object | undefined {
  for (let index = 0; index < Math.max(seen.length, ledger.length); index++)
    if (!isDeepStrictEqual(seen[index], ledger[index]))
      return { seen: seen[index] ?? null, ledger: ledger[index] ?? null }
  return undefined
}
