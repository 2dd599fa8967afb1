import type { Checks } from './checks.ts'
import type { Timeline } from './timeline.ts'

const guarantee = 'no member repairs anything on a healthy disk'

/** Matches the warnings of a member that distrusts a file or a message, and then repairs it or fetches it again. */
const repairWarning =
  /damaged|repair|unreadable|cannot be (used|read)|is lost|has lost records|set aside|older copy|state at index \d+ differs/

/** For a run that damages no disk and no message. A repair succeeds there, and so would hide the bug that has caused it. */
export function demandNoRepair(checks: Pick<Checks<typeof guarantee>, 'demand'>, { warnings }: Timeline): void {
  const warning = warnings.find((text) => repairWarning.test(text))
  checks.demand(guarantee, warning === undefined, () => warning ?? '')
}
