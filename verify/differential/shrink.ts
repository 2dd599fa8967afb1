/**
 * Removes statements from a scenario for as long as it still fails in the same way.
 *
 * @module
 */
import { compare, type Difference, type Failure } from './compare.ts'
import { statementsOf, type Burst, type Round, type Scenario, type Statement } from './scenario.ts'

/** Each trial starts a cluster. A failure that depends on timing may keep statements that it does not need. */
export async function shrink(original: Failure, trialsMax: number): Promise<Failure> {
  let failure = original
  let trials = 0

  const failsWithout = async (removed: readonly Statement[]): Promise<boolean> => {
    trials++
    const { failure: found } = await compare(without(failure.scenario, new Set(removed)))

    const isSame = found !== undefined && isSameKind(found.difference, failure.difference)
    if (isSame) failure = found
    return isSame
  }

  // Large parts go first, so that the result is short even if the trials run out.
  let size = statementsOf(failure.scenario).length
  while (size > 1) {
    size = Math.ceil(size / 2)

    const candidates = statementsOf(failure.scenario).toSorted((a, b) => areaOf(a).localeCompare(areaOf(b)))
    for (let end = candidates.length; end > 0 && trials < trialsMax; end -= size)
      await failsWithout(candidates.slice(Math.max(0, end - size), end))
  }
  return failure
}

/** Most failures concern one area, so the statements of each other area are removed together. */
function areaOf({ sql }: Statement): string {
  return /\b([a-z])_[a-z]/.exec(sql)?.[1] ?? ''
}

function isSameKind(found: Difference, original: Difference): boolean {
  if (found.type === 'breakdown' || original.type === 'breakdown') return found.type === original.type
  return found.call.statements.some((statement) => original.call.statements.includes(statement))
}

function without(scenario: Scenario, removed: ReadonlySet<Statement>): Scenario {
  const filtered = <Part extends { readonly statements: readonly Statement[] }>(part: Part): Part => ({
    ...part,
    statements: part.statements.filter((statement) => !removed.has(statement)),
  })

  const burstWithout = (burst: Burst): Burst => ({
    ...burst,
    calls: burst.calls.map(filtered).filter(({ statements }) => statements.length > 0),
  })

  const roundWithout = ({ bursts, report, ...others }: Round): Round => {
    const remainingReport = report && filtered(report)
    return {
      ...others,
      bursts: bursts.map(burstWithout).filter(({ calls }) => calls.length > 0),
      report: remainingReport?.statements.length === 0 ? undefined : remainingReport,
    }
  }
  return scenario.map(roundWithout).filter((round) => !isEmpty(round))
}

function isEmpty({ bursts, report, handover }: Round): boolean {
  return bursts.length === 0 && report === undefined && handover === undefined
}
